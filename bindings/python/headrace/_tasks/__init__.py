"""Tasks. `app.py` has the public classes, and no other module of this package imports it."""
