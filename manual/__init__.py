"""Builds the manual as a static site. README.md says where to start."""
