# Probes the paths between machines, and opens the ports in ufw or firewalld.

# listen ADDRESS PROTOCOL/PORT...: for at most five minutes, accepts connections and records datagrams.
listen() {
  local port handler until=$((SECONDS + 60))
  for port in "${@:2}"; do
    # The kernel completes a connection even if no program accepts it.
    handler=(sleep 300)
    [[ $port = tcp/* ]] || handler=(--datagram bash -c "exec dd bs=256 count=100000 <&3 >>$datagrams")
    systemd-run --quiet --collect --unit "keelson-probe-${port/\//-}" --property RuntimeMaxSec=300 \
      systemd-socket-activate --listen "$1:${port#*/}" "${handler[@]}"
  done
  # Our own program may have taken a port since the survey, and then responds instead.
  for port in "${@:2}"; do
    until [ -n "$(ss -Hln "--${port%/*}" "sport = :${port#*/}")" ]; do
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

# missing_rules ADDRESS PORT/PROTOCOL...: prints the commands that open these ports and the tunnel.
missing_rules() {
  if [[ $(ufw status 2>/dev/null) = 'Status: active'* ]]; then missing_ufw_rules "${@:2}"; fi
  if systemctl --quiet is-active firewalld; then missing_firewalld_rules "$@"; fi
}

missing_ufw_rules() {
  local rule added
  added=$(ufw show added | sed 's/ comment .*//')
  for rule in "$@" 'in on keelson-wg'; do
    grep -qxF "ufw allow $rule" <<<"$added" || echo "ufw allow $rule"
  done
}

zone_of() { firewall-cmd "--get-zone-of-interface=$1" 2>/dev/null || firewall-cmd --get-default-zone; }

# The agent gives the tunnel its zone. A reload would drop the rules of other programs, so both configurations change.
missing_firewalld_rules() {
  local peers visitors zone command port open flags
  peers=$(zone_of "$(ip -4 -oneline address show to "$1" | awk 'NR == 1 { print $2 }')")
  visitors=$(zone_of "$(ip -4 route show default | sed -n '1s/.* dev \([^ ]*\).*/\1/p')")
  for zone in $(printf '%s\n' "$peers" "$visitors" | sort -u); do
    for command in "firewall-cmd --zone=$zone" "firewall-cmd --permanent --zone=$zone"; do
      open=$($command --list-ports) || fail "cannot read the zone $zone of firewalld"
      flags=
      for port in "${@:2}"; do
        case $port in 80/tcp | 443/tcp) [ "$zone" = "$visitors" ] ;; *) [ "$zone" = "$peers" ] ;; esac || continue
        [[ " $open " = *" $port "* ]] || flags+=" --add-port=$port"
      done
      [ -z "$flags" ] || echo "$command$flags"
    done
  done
}

# add_rules COMMAND...: runs lines that missing_rules has printed.
add_rules() {
  local command
  lock
  for command in "$@"; do $command >>$log 2>&1 || fail "\`$command\` failed: $(tail -n 1 $log)"; done
}
