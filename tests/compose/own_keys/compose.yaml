# Keelson's own keys, and the keys that the golden projects lack or leave at their defaults.
services:
  # Keys of Docker 28, which the other two projects lack.
  mounter:
    image: mounter
    networks: {default: {interface_name: lan}}
    volumes: [{type: image, source: site, target: /site, image: {subpath: www}}]
  leader:
    image: busybox
    x-exclusive: "true"
    x-ephemeral: true
    x-priority: 60
    x-proxy-protocol: true
    x-single-host: false
    x-tolerations: [gpu]
    x-ports: [shop.test:80]
    x-canary: true
  nightly:
    image: busybox
    x-schedule: "@daily"
  data:
    image: busybox
    expose: [80]
    x-create-only: true
  listed:
    image: busybox
    links: [data]
    x-link-variables: true
    x-service: {tags: [blue]}
    x-external-links: ["orders-db:db"]
    x-placement: {apart: ["*/batch"]}
  rare:
    image: busybox
    privileged: true
    blkio_config:
      device_read_iops: [{path: /dev/sda, rate: 10}]
      device_write_bps: [{path: /dev/sda, rate: 1mb}]
    configs: [{source: text, uid: "1", gid: "2", mode: 0400}]
    secrets: [{source: word, uid: "1", gid: "2"}]
    depends_on: {leader: {condition: service_started, restart: true}}
    gpus: [{capabilities: [compute], count: 1, device_ids: ["0"], driver: d, options: {a: b}}]
    ports: ["53:53/udp"]
    pre_start:
      - {image: i, command: c, user: u, privileged: true, working_dir: /w, environment: {A: b}, per_replica: true}
    post_start: [{command: c, privileged: true, working_dir: /w, environment: {A: b}}]
    pre_stop: [{command: c, user: u}]
    volumes:
      - {type: bind, source: /srv, target: /b, bind: {propagation: rslave, selinux: z}}
      - {type: tmpfs, target: /t, tmpfs: {mode: 0700}}
    deploy:
      mode: replicated-job
      endpoint_mode: dnsrr
      update_config: {failure_action: pause}
      rollback_config: {delay: 1s, failure_action: continue, monitor: 1s, max_failure_ratio: 0.5}
      resources:
        limits: {pids: 5}
        reservations:
          cpus: 0.5
          devices: [{capabilities: [gpu], device_ids: ["0"], options: {a: b}}]
configs: {text: {content: a}}
secrets: {word: {file: compose.yaml}}
