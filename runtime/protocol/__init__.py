"""What nodes exchange: the interface of generated code, the encoding of its messages, and the runtime's own notes."""
