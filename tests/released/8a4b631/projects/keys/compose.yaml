x-base: &base {image: "demo:1", init: true, command: sleep 100000}
services:
  process:
    <<: *base
    entrypoint: ["/bin/env"]
    command: ["sleep", "100000"]
    container_name: the-process
    hostname: box
    domainname: example.test
    user: "1000:1000"
    group_add: ["44"]
    working_dir: /tmp
    tty: true
    stdin_open: true
    attach: false
    stop_signal: SIGINT
    stop_grace_period: 1500ms
    restart: on-failure:3
    env_file: more.env
    environment: {PLAIN: text, NUMBER: 7, EMPTY: "", UNSET: null, UNICODE: "grüße \"quoted\""}
    labels: {com.example.team: shop}
    annotations: {com.example.note: kept}
    logging: {driver: json-file, options: {max-size: 1m, max-file: "2"}}
    platform: linux/amd64
    pull_policy: never
    x-note: {free: [form, 1, true]}
  limits:
    <<: *base
    cpus: 0.5
    cpu_shares: 512
    cpuset: "0"
    mem_limit: 64m
    mem_reservation: 16m
    memswap_limit: 128m
    oom_score_adj: 100
    pids_limit: 50
    shm_size: 8m
    ulimits: {nproc: 512, nofile: {soft: 256, hard: 1024}}
    restart: always
    scale: 2
  quota:
    <<: *base
    cpu_period: 50000
    cpu_quota: 25000
    runtime: runc
    cgroup: private
    healthcheck: {disable: true}
  deployed:
    <<: *base
    x-priority: 80
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      labels: {com.example.tier: back}
      resources:
        limits: {cpus: "0.25", memory: 32M, pids: 40}
        reservations: {cpus: "0.1", memory: 8M}
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2, window: 10s}
      update_config: {parallelism: 2, delay: 1s, failure_action: rollback, monitor: 1s, max_failure_ratio: 0.5, order: stop-first}
      rollback_config: {parallelism: 1, order: start-first}
      placement:
        constraints: [node.hostname != h3]
        preferences: [{spread: node.labels.zone}]
        max_replicas_per_node: 1
  confined:
    <<: *base
    read_only: true
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    security_opt: ["no-new-privileges:true"]
    sysctls: {net.core.somaxconn: 512}
    devices: ["/dev/null:/dev/nothing:rw"]
    device_cgroup_rules: ["c 1:3 mr"]
    ipc: shareable
    tmpfs: ["/run:size=1m"]
    healthcheck: {test: [CMD, "true"], interval: 2s, timeout: 1s, retries: 5, start_period: 1s}
    post_start: [{command: "touch /run/started", user: "0"}]
    pre_stop: [{command: ["true"]}]
  mounts:
    <<: *base
    deploy: {placement: {constraints: [node.hostname == h1]}}
    volumes:
      - named:/named
      - {type: volume, source: other, target: /other, read_only: true, volume: {nocopy: true}}
      - /anonymous
      - ./rows:/rows
      - {type: bind, source: /usr/share/misc, target: /misc, read_only: true, bind: {propagation: rprivate}}
      - /srv/uploads:/uploads
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1m}}
    configs:
      - {source: from_file, target: /etc/app.conf, mode: 0440, uid: "5", gid: "6"}
      - inline
  ports:
    <<: *base
    command: serve
    x-proxy-protocol: true
    ports:
      - "8081:80"
      - "5353:53/udp"
      - "127.0.0.1:8082:80"
      - {target: 80, published: 8083, mode: host, name: direct, app_protocol: http}
      - {target: 80, published: "8090-8092", mode: host}
      - "81"
    expose: ["9000", "9001/udp"]
    networks:
      front: {aliases: [www], priority: 10}
      back: {}
    links: ["limits:bounded"]
    dns: [10.99.0.1]
    dns_search: [example.test]
    dns_opt: ["ndots:2"]
    extra_hosts: ["one=10.1.1.1", "two=10.2.2.2", "two=10.2.2.3"]
    mac_address: "02:42:ac:11:00:42"
  sidecar:
    <<: *base
    network_mode: service:confined
    ipc: service:confined
    depends_on:
      confined: {condition: service_started, restart: true, required: false}
  on-host:
    <<: *base
    network_mode: host
    uts: host
    userns_mode: host
  offline:
    <<: *base
    network_mode: none
  exclusive:
    <<: *base
    x-exclusive: true
  job:
    <<: *base
    command: "true"
    deploy: {mode: replicated-job, replicas: 2}
  job-on-each:
    <<: *base
    command: "true"
    deploy: {mode: global-job}
  debug:
    <<: *base
    profiles: [debug]
networks:
  front: {labels: {com.example.side: front}}
  back: {internal: true}
volumes:
  named: {labels: {com.example.keep: "yes"}}
  other: {name: shared-name, driver: local}
configs:
  from_file: {file: app.conf}
  inline: {content: "inline text\n"}
