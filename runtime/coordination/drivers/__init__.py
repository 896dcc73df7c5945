"""The connections, wire protocols and data formats of single lock services. Each name begins with its service."""
