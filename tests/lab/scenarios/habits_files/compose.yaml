# Each service has its own image: Docker fails if the names of one image are removed in parallel.
x-base: &base {init: true}
services:
  db:
    <<: *base
    build: {context: ., args: {PART: db}}
    command: sh -c "rm -f /tmp/up; sleep 1; touch /tmp/up; exec nc -ll -p 5432 -e echo row"
    healthcheck: {test: test -e /tmp/up, interval: 200ms, retries: 100}
    volumes: ["rows:/rows"]
  web:
    <<: *base
    build: {context: ., args: {PART: web}}
    command: sh -c "echo one; echo two; exec nc -ll -p 80 -e echo hello"
    environment: ["GREETING=${GREETING:-hello}"]
    ports: ["18082:80"]
    depends_on: {db: {condition: service_healthy}}
  tests:
    <<: *base
    build: {context: ., args: {PART: tests}}
    profiles: [ci]
    command: sh -c "nc -w 2 db 5432 && sleep ${PAUSE:-0} && exit ${CODE:-0}"
    depends_on: {db: {condition: service_healthy}}
  slow:
    <<: *base
    build: {context: ., args: {PART: slow}}
    profiles: [slow]
    command: sh -c "trap 'sleep 3; exit 5' TERM; trap 'touch /tmp/hup' HUP; touch /tmp/up; while :; do sleep 0.1; done"
    healthcheck: {test: test -e /tmp/up && test -z "$SICK", interval: 200ms, retries: 1000}
    stop_grace_period: 1s
volumes:
  rows:
  unused:
