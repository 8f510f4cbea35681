"""The migration that creates the outbox tables."""
