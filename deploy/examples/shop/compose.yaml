# A small web shop. README.md describes it.

x-app: &app
  build:
    context: app
    args:
      REGISTRY: ${REGISTRY:-docker.io}
  secrets: [db_password]

x-app-environment: &app-environment
  DATABASE_URL: postgresql://shop@db/shop
  DATABASE_PASSWORD_FILE: /run/secrets/db_password
  REDIS_URL: redis://queue

x-healthcheck: &healthcheck
  interval: 2s
  timeout: 10s
  start_period: 2m

services:
  proxy:
    image: ${REGISTRY:-docker.io}/library/nginx:1.22
    ports: ["8080:80"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on:
      web: {condition: service_healthy}
    restart: unless-stopped

  web:
    <<: *app
    environment:
      <<: *app-environment
      WEB_CONCURRENCY: ${WEB_WORKERS:-2}
    healthcheck:
      <<: *healthcheck
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:8000/health"]
    depends_on:
      migrate: {condition: service_completed_successfully}
      queue: {condition: service_healthy}
    deploy: {replicas: 2}
    restart: unless-stopped

  worker:
    <<: *app
    command: python worker.py
    init: true
    environment:
      <<: *app-environment
      CARRIER: ${CARRIER:-post}
    depends_on:
      migrate: {condition: service_completed_successfully}
      queue: {condition: service_healthy}
    restart: unless-stopped

  migrate:
    <<: *app
    command: python migrate.py
    environment: *app-environment
    depends_on:
      db: {condition: service_healthy}

  db:
    image: ${REGISTRY:-docker.io}/library/postgres:15
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["orders:/var/lib/postgresql/data"]
    healthcheck:
      <<: *healthcheck
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, shop]
    restart: unless-stopped

  queue:
    image: ${REGISTRY:-docker.io}/library/redis:7
    command: redis-server --appendonly yes --appendfsync always
    volumes: ["queue:/data"]
    healthcheck:
      <<: *healthcheck
      test: [CMD, redis-cli, ping]
    restart: unless-stopped

volumes:
  orders:
  queue:

secrets:
  db_password:
    file: db_password.txt
