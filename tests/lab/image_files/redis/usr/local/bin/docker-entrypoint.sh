#!/bin/sh
# Runs the server as the user redis, who owns /data. Other containers may connect without a password.
set -eu
[ "$1" = redis-server ] || exec "$@"
chown -R redis:redis /data
exec gosu redis "$@" --protected-mode no
