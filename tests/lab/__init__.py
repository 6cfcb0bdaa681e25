"""Several hosts with Docker engines on one machine, and the checks that run there. See README.md."""
