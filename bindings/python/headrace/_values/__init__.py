"""Converts the arguments and results of tasks to and from plain values, as annotations direct.

A plain value is one that a job's parameters can hold. The modules that build converters are
imported when a signature is first used.
"""

from .registry import register_type
from .signature import Signature

__all__ = ["Signature", "register_type"]
