"""The parts of packaging/train."""
