"""What the clients of several lock services share: deadlines, pooled connections, HTTP, TLS and records."""
