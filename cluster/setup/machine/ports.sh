# Probes the paths between machines.

is_taken() { [ -n "$(ss -Hln "--${1%/*}" "sport = :${1#*/}")" ]; }

# A program that an interrupted kvctl has just started would exit if a probe took one of its ports.
await_own_listeners() {
  local port unit until=$((SECONDS + 15))
  for port in "$@"; do
    unit=kvagent
    [[ $port != tcp/23* ]] || unit=kvd
    while [[ $port = tcp/* && $(systemctl is-active $unit) = activ* ]] && ! is_taken "$port"; do
      ((SECONDS < until)) || return 0
      sleep 0.1
    done
  done
}

# listen ADDRESS PROTOCOL/PORT...: for at most five minutes, accepts connections and records datagrams.
listen() {
  local port handler until=$((SECONDS + 75))
  await_own_listeners "${@:2}"
  for port in "${@:2}"; do
    # `ssh -W` ends only when the connection is closed.
    handler=(--accept true)
    [[ $port = tcp/* ]] || handler=(--datagram bash -c "exec dd bs=256 count=100000 <&3 >>$datagrams")
    systemd-run --quiet --collect --unit "keelson-probe-${port/\//-}" --property RuntimeMaxSec=300 \
      systemd-socket-activate --listen "$1:${port#*/}" "${handler[@]}"
  done
  # Our own program may have taken a port since the survey, and then responds instead.
  for port in "${@:2}"; do
    until is_taken "$port"; do
      ((SECONDS < until)) || fail "cannot listen on $1: $(last_message systemd-socket-activate)"
      sleep 0.1
    done
  done
}

stop_listening() {
  systemctl stop 'keelson-probe*.service'
  rm -f $datagrams
}

# send_datagrams NAME ADDRESS/PORT...: a shell cannot respond to a datagram, so `senders` reports the result.
send_datagrams() {
  local target
  for _ in 1 2 3; do
    for target in "${@:2}"; do echo "$1" 2>/dev/null >"/dev/udp/$target" || true; done
    sleep 0.3
  done
}

senders() { [ ! -f $datagrams ] || sort -u $datagrams; }

# probe ADDRESS/PORT...: prints the arguments that accept no connection.
probe() {
  local target
  for target in "$@"; do
    { timeout 8 bash -c ': <"/dev/tcp/$0"' "$target" 2>/dev/null || echo "$target"; } &
  done
  wait
}
