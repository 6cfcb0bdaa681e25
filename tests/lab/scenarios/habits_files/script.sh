#!/bin/bash
# What scripts commonly do with Docker Compose. The arguments are the program that stands for it.
# The output is each command, its standard output and its exit code; expected.txt has Compose's.
compose=("$@")
dc() { "${compose[@]}" "$@"; }
show() {
  echo "\$ $1"
  echo "\$ $1" >&2
  # Compose 2 begins lines of logs with an escape sequence, even in a pipe.
  (set -o pipefail; eval "$1"; echo "[$?]") </dev/null | sed 's/\x1b\[2K//'
}
# Evaluates a Python expression for each line of JSON, which is `it`.
each() {
  python3 -c "import json, sys
for line in sys.stdin: it = json.loads(line); print($1)"
}
states() { dc ps -a --format '{{.Name}} {{.State}} {{.ExitCode}}'; }
# Polls, because a signal or a detached program takes effect a moment later.
soon() { for _ in $(seq 100); do "$@" 2>/dev/null && return; sleep 0.1; done; false; }

echo GREETING=moin > other.env
while IFS= read -r line; do
  case $line in ''|'#'*) ;; *) show "$line" ;; esac
done <<'END'
# Without any container.
dc version --short | grep -cE '^[2-9]\.[0-9]+\.[0-9]+'
dc config --services | sort
dc --profile ci config --services | sort
COMPOSE_PROFILES=slow dc config --services | sort
dc config --profiles; dc config --volumes; dc config -q
dc --env-file other.env config --format json | tr -d '\n' | each 'it["services"]["web"]["environment"], it["services"]["web"]["build"]["context"] == "'$PWD'"'
dc -f missing.yaml config 2>/dev/null || echo refused
dc ps -q; dc stop; dc logs; dc rm -f; dc down
dc exec -T web true
dc up -d nobody
dc --profile '*' build -q >/dev/null

# A job comes first.
dc run --rm -T web nc -w 2 db 5432
states
dc run --rm --no-deps -e A=1 -w /tmp --entrypoint 'sh -c' tests 'echo $A $PWD; exit 3'
echo piped | B=passed dc run --rm -T --no-deps -e B -v rows:/rows web sh -c 'cat; echo $B | tee /rows/b'

# The usual life.
dc up -d && dc exec -T web cat /proc/1/comm
dc -f compose.yaml -p habits ps --services
dc ps --format json | each 'it["Name"], it["Service"], it["State"], it["Health"], [p["PublishedPort"] for p in it["Publishers"] or []][:1]'
dc ps -q web | grep -cE '^[0-9a-f]{64}$'
dc ps | sed -n 1p | tr -s ' '
dc ps web | grep -c Up
dc ls --format json | each '[(one["Name"], one["Status"]) for one in it]'
dc images -q | grep -cE '^[0-9a-f]{64}$' >/dev/null
dc port web 80 | cut -d: -f2
dc port web 81 >/dev/null
dc exec -iT -e X=y db sh -c 'echo $X; cat /rows/b; exit 4'
dc exec -d web touch /tmp/detached && soon dc exec -T web ls /tmp/detached
dc logs --no-color --tail all web
dc logs -n1 --no-log-prefix web; dc logs --tail=0 web
dc top web | grep -c 'nc -ll -p 80 -e echo hello' >/dev/null
dc cp other.env web:/tmp/ && dc cp web:/tmp/other.env back.env && cat back.env
dc pause web && states && dc unpause web && dc ps --status running --services
id=$(dc ps -q web); dc restart -t 1 web && dc exec -T web ls /tmp/detached && test $id = $(dc ps -q web)
id=$(dc ps -q web); dc up -d && test $id = $(dc ps -q web)
id=$(dc ps -q web); GREETING=new dc up -d --no-recreate && test $id = $(dc ps -q web)
db=$(dc ps -q db); dc up -d --force-recreate --no-deps web && test $db = $(dc ps -q db) && ! dc exec -T web ls /tmp/detached
dc stop -t 1 && states && dc ps -q && dc ls -q
dc start db && dc ps --services
dc rm -f web >/dev/null && states
dc up --wait --wait-timeout 60 && dc kill web && soon eval 'test -z "$(dc ps -q web)"' && states

# Tests in CI. The second run repeats the first, and the third changes it.
dc up --exit-code-from tests tests | grep -E 'tests-1 (exited| *\|)'
dc up --abort-on-container-exit tests | grep -E 'tests-1 (exited| *\|)'
CODE=7 dc up --exit-code-from tests tests | grep -E 'tests-1 (exited| *\|)'
dc logs --no-log-prefix tests
PAUSE=3 CODE=6 dc up -d tests && dc wait tests | sed 's/".*"/ID/'
dc --profile ci up --abort-on-container-exit --attach tests >/dev/null; echo $?; dc ps -q

# Signals and timeouts.
dc up -d --wait --scale slow=2 slow && dc ps --format '{{.Name}}'
dc kill -s HUP slow && soon dc exec -T --index 2 slow ls /tmp/hup
dc stop -t 20 slow && dc ps -a --format '{{.Name}} {{.ExitCode}}' slow
dc down slow && dc ps -a --services | sort
SICK=1 dc up --wait --wait-timeout 2 slow
timeout --preserve-status -s INT 5 "${compose[@]}" up db >/dev/null || echo interrupted; dc ps --services

# The end.
dc --profile '*' down -t 1 && dc ps -aq && dc ls -aq
dc down -v --remove-orphans && dc run --rm -T --no-deps db ls /rows
dc --profile '*' down -v --rmi local
END
