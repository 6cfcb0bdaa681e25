# shellcheck shell=bash
# Part of ./dev: the benchmarks.

cmd_bench() {
  if [ "${1:-}" = --build ]; then
    need_build etcd-client
    exec python3 -u bench/build_time.py "${@:2}"
  fi
  if [ "${1:-}" = --mirror ]; then
    need_machines
    build release --target drbd_probe
    PYTHONPATH=tests:deploy exec python3 bench/mirror_rate.py "${@:2}"
  fi
  if [ "${1:-}" = --addresses ]; then
    need wrk
    (cmd_containers --list >/dev/null)  # Installs and builds what the lab needs.
    PYTHONPATH=tests:deploy exec python3 bench/addresses/addresses.py "${@:2}"
  fi
  if [ "${1:-}" = --published ]; then
    need wrk
    (cmd_containers --list >/dev/null)
    PYTHONPATH=tests:deploy exec python3 bench/addresses/published.py "${@:2}"
  fi
  if [ "${1:-}" = --ingress ]; then
    need nghttp2-client
    (cmd_containers --list >/dev/null)
    PYTHONPATH=tests:deploy exec python3 bench/ingress_rate.py "${@:2}"
  fi
  if [ "${1:-}" = --discovery ]; then
    (cmd_containers --list >/dev/null)
    PYTHONPATH=tests:deploy exec python3 bench/discovery.py "${@:2}"
  fi
  if [ "${1:-}" = --network-cost ]; then
    need iproute2 nftables iptables python3-dnspython
    build release --target net_process
    PYTHONPATH=tests/cluster_net exec python3 bench/hosts/net_cost.py build/release/bin
  fi
  if [ "${1:-}" = --move ]; then
    (cmd_containers --list >/dev/null)
    PYTHONPATH=tests:deploy exec python3 bench/move/move.py "${@:2}"
  fi
  need_peers
  need strace python3
  build release --target kvd kvctl kvbench floor_bench
  if [[ $* =~ zookeeper|znodes|--summary|--goals|--against|--baseline.*kvd ]]; then
    [[ $* != *--summary* ]] || need gnuplot-nox
    [[ $* =~ --against|--put-cpu|--baseline.*kvd ]] || need maven default-jre-headless
    need libzookeeper-st-dev
    cmake build/release >/dev/null  # it may not have found the library before
    build release --target zkbench
  fi
  if [ "${1:-}" = --client ]; then
    shift
    build release --target client_probe
    exec python3 bench/client/client.py "$@"
  fi
  [ "${1:-}" != --zookeeper-port ] || exec python3 bench/compare/same_client.py "${@:2}"
  [ "${1:-}" != --repair ] || exec python3 bench/repair_time.py "${@:2}"
  [ "${1:-}" != --greedy ] || exec python3 bench/greedy.py "${@:2}"
  [ "${1:-}" != --lock-history ] || exec python3 bench/lock_history.py "${@:2}"
  [ "${1:-}" != --follow ] || exec python3 -u bench/follow.py "${@:2}"
  [[ ! $* =~ --instructions|--counts ]] || need valgrind
  [ "${1:-}" != --counts ] || exec python3 bench/counts.py "${@:2}"
  [ "${1:-}" != --put-cpu ] || exec python3 bench/put_cpu.py "${@:2}"
  if [ "${1:-}" = --scale ]; then
    shift
    exec python3 bench/scale/scale.py "$@"
  fi
  exec python3 bench/compare/compare.py --subject build/release/bin/kvd \
    --kvbench build/release/bin/kvbench "$@"
}
