"""Checks that share one lab. The runner imports every module of this folder."""
