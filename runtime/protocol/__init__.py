"""What generated code is written against: the functions of a process type, their effects and their encoding."""
