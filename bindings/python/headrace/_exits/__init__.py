"""The ways in which a program can end besides the return of its main thread."""
