services:
  web:
    image: demo:${VERSION:-1}
    command: serve
    environment: {GREETING: "${GREETING:-hello}"}
    ports: ["8080:80"]
    volumes: ["./index.html:/www/index.html:ro", "./conf.d:/etc/conf.d:ro"]
    secrets: [password]
    depends_on:
      migrate: {condition: service_completed_successfully}
    deploy: {replicas: 2}
  db:
    image: 10.99.0.1:5000/demo:1
    init: true
    command: nc -ll -p 5432 -e cat /data/rows
    expose: ["5432"]
    volumes: ["rows:/data"]
    secrets: [{source: password, target: /run/secrets/db_password, uid: "70", gid: "70", mode: 0400}]
    healthcheck: {test: "test -d /data", interval: 1s}
    deploy: {placement: {constraints: [node.labels.disk == ssd]}}
  migrate:
    image: demo:1
    command: sh -c "nc db 5432 | grep row"
    restart: on-failure
    depends_on:
      db: {condition: service_healthy}
  watch:
    image: demo:1
    init: true
    command: sleep 100000
    x-tolerations: [gpu]
    deploy: {mode: global}
  worker:
    build: worker
    init: true
    command: sleep 100000
    restart: unless-stopped
volumes:
  rows: {}
secrets:
  password: {file: password.txt}
