"""Reaches the outbox table through the database drivers of the application."""
