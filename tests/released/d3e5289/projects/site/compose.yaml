x-base: &base {image: "links:1", init: true}
x-busybox: &busybox /usr/bin/busybox:/bin/busybox:ro
services:
  web:
    <<: *base
    command: httpd -f -h /www
    volumes: [*busybox, "./index.html:/www/index.html:ro"]
    x-ports: ["site.test:80", {host: own.test, path: /admin, port: 80, strip_path: true, allow: [10.99.0.0/24]}]
    x-service: {name: storefront, port: 80, tags: [blue], meta: {team: sales}}
  db: {<<: *base, command: sleep 100000, secrets: [word], volumes: [*busybox, "rows:/rows"]}
  report:
    <<: *base
    command: echo reported
    volumes: [*busybox]
    x-schedule: {cron: "30 6 29 2 *", timezone: Europe/Berlin, timeout: 20m}
secrets: {word: {file: word.txt}}
volumes: {rows: {}}
