"""Write results, errors and progress to terminals, files and pull requests."""
