"""Run compiled searches through ctypes, and convert their results to Python objects and traces."""
