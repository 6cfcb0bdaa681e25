# Steps that change nothing.

# Prints the name that the files for this machine have.
architecture() { if [ "$(installer)" = apt ]; then dpkg --print-architecture; else uname -m; fi; }

# Prints "damaged" if a file is missing, or empty after a crash. The agent then needs a new token.
identity_state() {
  local part
  for part in ca cert key; do grep -qs -e '^-----END' $identity/$part.pem || echo damaged; done
}

# Prints one fact on each line, for facts.cc.
survey() {
  [ -d /run/systemd/system ] || fail "the machine does not run systemd"
  has ip && has ss || fail "the machine lacks ip or ss; install the package iproute2 or iproute"
  for program in awk find flock; do has $program || fail "the machine lacks the program $program; install it"; done
  stop_listening
  echo "hostname $(uname -n)"
  echo "architecture $(architecture)"
  echo "installer $(installer)"
  echo "free $(df --block-size=1 --output=avail /var/lib | tail -n 1)"
  ip -4 -oneline address show scope global | awk '$2 !~ /^(keelson|docker|br-)/ { print "address", $4 }'
  # This only consults the routing table.
  { ip -4 route get 192.0.2.1 2>/dev/null || true; } | sed -n 's/.* src \([^ ]*\).*/source \1/p'
  ip -4 route | awk '$1 ~ /^[0-9]/ && !/ dev keelson/ { print "route", $1 }'
  ss -Hlntup | awk '{ sub(/.*:/, "", $5); split($7, holder, "\""); print "listener", $1, $5, holder[2] }'
  for part in server agent client; do echo "package keelson-$part $(version_of keelson-$part)"; done
  [ ! -f $etc/cluster.id ] || echo "cluster $(<$etc/cluster.id)"
  [ ! -s $etc/cluster.secret ] || echo secret
  ! grep -qs '^[^#]*cluster-secret-file' $etc/kvd.yaml || echo member-settings
  [ -z "$(find "${member_log:-$member_data}/" -name '*.wal' -print -quit 2>/dev/null)" ] || echo member-data
  [ ! -f $identity/cert.pem ] || echo identity
  [ ! -f $etc/kvagent.conf ] || echo agent-settings
}

# Prints the microseconds that a synced write takes.
measure_disk() {
  local file begin
  file=$(mktemp /var/lib/keelson-probe.XXXXXX)
  exec 8>"$file"
  rm "$file"
  begin=${EPOCHREALTIME/./}
  dd if=/dev/zero of=/proc/self/fd/8 bs=4k count=50 oflag=dsync status=none
  echo $(((${EPOCHREALTIME/./} - begin) / 50))
}

read_secret() { cat $etc/cluster.secret; }
read_settings() { cat $etc/kvd.yaml; }
read_jaas() { base64 -- "$1"; }
read_admin_token() { cat $member_data/admin.token; }

# has_run_for UNIT SECONDS
has_run_for() {
  local pid started now
  pid=$(main_pid "$1")
  [ "$pid" != 0 ] || fail "$1 does not run"
  ! runs_replaced "$1" || fail "$1 still runs the former program"
  started=$(($(cut -d ' ' -f 22 "/proc/$pid/stat") / $(getconf CLK_TCK)))
  now=$(cut -d . -f 1 /proc/uptime)
  ((now - started > $2)) || fail "$1 has not run for $2 s without a restart"
}

# The agent opens its port once it has a certificate.
agent_serves() { [[ $(ss -Hlntp) = *"pid=$(main_pid kvagent),"* ]] || fail "kvagent has not started"; }

last_message() { journalctl --quiet --output cat --lines 1 --identifier "$1" || true; }
