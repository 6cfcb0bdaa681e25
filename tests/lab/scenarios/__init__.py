"""Scenarios: checks that set up their own labs. The runner imports every module of this folder."""
