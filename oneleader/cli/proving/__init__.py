"""The commands that find and verify proofs."""
