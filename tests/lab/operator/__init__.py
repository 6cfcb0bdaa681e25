"""A random operator on a cluster from `kvctl init`. README.md describes its steps and rules."""
