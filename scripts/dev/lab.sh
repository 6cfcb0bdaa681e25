# shellcheck shell=bash
# Part of ./dev: hosts in namespaces and in emulated guests.

# The package's own engine is not started: each host has one of its own.
cmd_containers() {
  [ "$(id -u)" -eq 0 ] || die 'containers: needs root, for networks and engines: sudo ./dev containers'
  need docker.io containerd runc tini busybox-static nftables iptables iproute2 util-linux curl \
    docker-compose docker-registry apache2-utils e2fsprogs debian-archive-keyring mount hostname procps \
    python3-dnspython rsync restic openssh-client haproxy pebble knot knot-dnsutils python3-h2 wireguard-tools wireguard-go tcpdump socat python3-selenium
  command -v docker >/dev/null || need docker-cli  # Since Debian 13, docker.io lacks the command.
  [[ "$*" != *console* && "$*" != *--checks && "$*" != *"--checks -"* ]] || need_browser
  [[ "$*" != *kafka* && "$*" != *--checks ]] || need maven  # It fetches Kafka.
  [[ "$*" != *registry-readers* && "$*" != *--checks ]] || command -v go >/dev/null || need golang-go
  local programs=(kvd kvctl kvagent)
  [[ "$*" != *--checks* ]] || programs+=(containers_test)
  build release --target "${programs[@]}"
  if [[ "$*" =~ [\ ,]init || "$*" = *--checks ]]; then  # These scenarios install the packages.
    need mmdebstrap python3-etcd3 python3-kazoo
    cmd_package
  fi
  PYTHONPATH=tests:deploy exec python3 -u -m lab "$@"
}

need_machines() {
  [ "$(id -u)" -eq 0 ] || die 'guests need root, for their network and their disk: use sudo ./dev'
  need qemu-system-x86 qemu-utils mmdebstrap cpio e2fsprogs debian-archive-keyring iproute2 \
    util-linux mount tini curl docker-registry python3-psycopg2 python3-redis
}

cmd_machines() {
  local product=()
  [[ " $* " =~ \ (--list|--help|-h)\  ]] || need_machines
  if [[ ! " $* " =~ \ (--list|--help|-h|--bin)[\ =] ]]; then
    build release --target drbd_probe
    cmd_package
    product=(--packages build/release/packages)
  fi
  PYTHONPATH=tests:deploy exec python3 -u -m machines "${product[@]}" "$@"
}
