# The keys that few files have.
services:
  everything:
    image: busybox@sha256:1111111111111111111111111111111111111111111111111111111111111111
    annotations:
      com.example.one: "1"
    attach: false
    blkio_config:
      weight: 300
      weight_device:
        - path: /dev/sda
          weight: 400
      device_read_bps:
        - path: /dev/sdb
          rate: 12mb
      device_write_iops:
        - path: /dev/sdb
          rate: 30
    cgroup: private
    cgroup_parent: m-executor-abcd
    cpu_period: 100000
    cpu_quota: 50000
    cpu_shares: 73
    cpus: 0.5
    cpuset: 0-1
    device_cgroup_rules:
      - "c 1:3 mr"
    devices:
      - source: /dev/ttyUSB0
        target: /dev/tty0
        permissions: rw
    dns:
      - 8.8.8.8
      - 9.9.9.9
    dns_opt: ["use-vc"]
    dns_search: [one.example, two.example]
    domainname: inside.example
    external_links: ["redis_1:cache"]
    group_add: [mail, 1001]
    ipc: shareable
    label_file: ./labels
    labels: ["own=yes", "empty"]
    mac_address: 02:42:ac:11:65:43
    mem_limit: 1g
    mem_reservation: 512m
    mem_swappiness: 60
    memswap_limit: 2g
    oom_kill_disable: true
    oom_score_adj: -500
    pre_stop:
      - command: ["sync"]
        environment:
          - HOW=fast
        working_dir: /
        privileged: true
    storage_opt:
      size: 10G
    userns_mode: host
    uts: host
    volumes_from:
      - other:ro
    volumes:
      - type: volume
        source: data
        target: /data/
        volume:
          nocopy: true
          subpath: inner
      - type: bind
        source: ./conf
        target: /conf
        read_only: true
        bind:
          propagation: rslave
          create_host_path: false
      - type: tmpfs
        target: /scratch
        tmpfs:
          size: 64m
    deploy:
      mode: replicated
      replicas: 1
      endpoint_mode: dnsrr
      labels: [tier=one]
      update_config:
        parallelism: 2
        delay: 10s
        failure_action: rollback
        monitor: 1m
        max_failure_ratio: 0.1
        order: start-first
      rollback_config:
        parallelism: 0
        order: stop-first
      placement:
        constraints: [node.labels.disk==ssd]
        preferences:
          - spread: node.labels.zone
        max_replicas_per_node: 1
      resources:
        limits:
          cpus: 0.5
          memory: 1g
          pids: 100
        reservations:
          memory: 512m
          devices:
            - capabilities: [gpu]
              count: 1
              driver: nvidia
          generic_resources:
            - discrete_resource_spec:
                kind: SSD
                value: 2
      restart_policy:
        condition: any
        window: 2m
    pids_limit: 100
    networks:
      net:
        ipv4_address: 172.30.0.10
        ipv6_address: 2001:db8::10
        priority: 10
        mac_address: 02:42:ac:11:65:44
    develop:
      watch:
        - path: ./src
          action: sync
          target: /src
          ignore: [node_modules/]
    healthcheck:
      test: ["CMD", "true"]
      start_period: 9s
      start_interval: 2s
      disable: false
  other:
    build: .
    healthcheck:
      disable: true

networks:
  net:
    driver: bridge
    enable_ipv6: true
    attachable: true
    driver_opts:
      com.docker.network.driver.mtu: 1400
    ipam:
      driver: default
      config:
        - subnet: 172.30.0.0/24
          gateway: 172.30.0.1
          ip_range: 172.30.0.128/25
          aux_addresses:
            router: 172.30.0.2
        - subnet: 2001:db8::/64
    labels:
      purpose: tests
  shared:
    external: true
    name: everybody

volumes:
  data:
    driver: local
    driver_opts:
      type: nfs
      o: addr=10.0.0.1,rw
      device: ":/exports/data"
    labels: [kept=yes]
  foreign:
    external: true
