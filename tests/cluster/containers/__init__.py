"""Tests of tools/containers, and of the programs in containers."""
