# The steps that kvctl runs on a machine, as root. kvctl sends this text to `bash -s`, followed by
# one call. The arguments therefore reach no command line, unless a step passes them to a program.
# Every step can be repeated, also after it was interrupted.
set -euo pipefail
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
umask 022
cd /
etc=/etc/keelson
data=/var/lib/keelson/data
identity=/var/lib/kvagent/identity
cache=/var/cache/keelson
log=/var/log/keelson-setup.log
drop_in=/etc/systemd/system/kvd.service.d/member.conf

# kvctl reports the last line of the standard error.
fail() { echo "$*" >&2; exit 1; }

# A step of an interrupted kvctl may still run.
lock() {
  exec 9>/run/keelson-setup.lock
  flock --timeout 900 9 || fail "another kvctl has been changing this machine for 15 minutes"
}

# put FILE MODE OWNER TEXT: replaces the file atomically, unless it has this text.
put() {
  [[ ! -f $1 || $(<"$1") != "$4" ]] || return 0
  install -D -m "$2" -o "$3" /dev/null "$1.new"
  printf '%s\n' "$4" >"$1.new"
  sync "$1.new"
  mv "$1.new" "$1"
  sync "${1%/*}"
}

version_of() {
  dpkg-query --show --showformat='${db:Status-Status} ${Version}\n' "$1" 2>/dev/null |
    sed -E -e '/^(not-installed|config-files) /d' -e 's/^[^ ]* //' || true
}

is_installed() { [[ $(dpkg-query --show --showformat='${db:Status-Status} ${Version}' "$1" 2>&1) = "installed "$2 ]]; }
main_pid() { systemctl show --property MainPID --value "$1"; }
runs_replaced() { [[ $(readlink "/proc/$(main_pid "$1")/exe") = *' (deleted)' ]]; }
stop() { systemctl stop "$1" 2>/dev/null || [ "$(main_pid "$1")" = 0 ] || fail "cannot stop $1"; }

# --- Steps that change nothing. ---

# Prints one fact on each line, for facts.cc.
survey() {
  (. /etc/os-release; echo "system ${ID:-unknown} ${VERSION_ID:-}")
  [ -d /run/systemd/system ] || fail "the machine does not run systemd"
  for program in dpkg ip ss perl flock; do
    command -v $program >/dev/null || fail "the machine lacks the program $program; Debian 12 with iproute2 is required"
  done
  stop_listening
  echo "hostname $(uname -n)"
  echo "architecture $(dpkg --print-architecture)"
  echo "free $(df --block-size=1 --output=avail /var/lib | tail -n 1)"
  ip -4 -oneline address show scope global | awk '$2 !~ /^(keelson|docker|br-)/ { print "address", $4 }'
  # This only consults the routing table.
  { ip -4 route get 192.0.2.1 2>/dev/null || true; } | sed -n 's/.* src \([^ ]*\).*/source \1/p'
  ip -4 route | awk '$1 ~ /^[0-9]/ && !/ dev keelson/ { print "route", $1 }'
  ss -Hlntup | awk '{ sub(/.*:/, "", $5); split($7, holder, "\""); print "listener", $1, $5, holder[2] }'
  for part in server agent client; do echo "package keelson-$part $(version_of keelson-$part)"; done
  if command -v docker >/dev/null || [ -e /snap/bin/docker ]; then
    [ -n "$(version_of docker.io)$(version_of docker-ce)$(version_of docker-ce-cli)" ] || echo other-docker
  fi
  [ ! -f $etc/cluster.id ] || echo "cluster $(<$etc/cluster.id)"
  [ ! -f $etc/cluster.secret ] || echo secret
  [ -z "$(find $data/ -name '*.wal' -print -quit 2>/dev/null)" ] || echo member-data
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

# listen ADDRESS PROTOCOL/PORT...: responds on these ports for at most five minutes.
listen() {
  put /run/keelson-probe.pl 600 root '
    use IO::Select; use IO::Socket::INET;
    my ($address, @ports) = @ARGV;
    my $sockets = IO::Select->new(map {
      my ($protocol, $port) = split "/";
      IO::Socket::INET->new(LocalAddr => $address, LocalPort => $port, Proto => $protocol,
                            $protocol eq "tcp" ? (Listen => 256, ReuseAddr => 1) : ())
        or $!{EADDRINUSE} ? () : die "$_: $!\n"  # Our own program may have started since the survey.
    } @ports);
    exit if !$sockets->count or fork;
    while (1) {
      for ($sockets->can_read) {
        if ($_->socktype == SOCK_STREAM) { $_->accept; next }
        my $peer = $_->recv(my $text, 16);
        $_->send("!", 0, $peer) if $text eq "keelson";
      }
    }'
  systemd-run --quiet --collect --unit keelson-probe --service-type forking --property RuntimeMaxSec=300 \
    perl /run/keelson-probe.pl "$@" || fail "cannot listen on $1: $(last_message perl)"
}

stop_listening() {
  stop keelson-probe
  rm -f /run/keelson-probe.pl
}

# probe ADDRESS/PROTOCOL/PORT...: prints the arguments that do not respond.
probe() {
  perl -MIO::Select -MIO::Socket::INET -e '
    for my $target (@ARGV) {
      next if fork // die "cannot fork: $!\n";
      my ($address, $protocol, $port) = split "/", $target;
      for (1 .. 3) {
        my $socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Proto => $protocol,
                                           Timeout => 2) or next;
        exit if $protocol eq "tcp";
        $socket->send("keelson");
        exit if IO::Select->new($socket)->can_read(2) and defined $socket->recv(my $text, 16);
      }
      print "$target\n";
      exit;
    }
    1 while wait > 0' "$@"
}

read_secret() { cat $etc/cluster.secret; }
read_settings() { cat $etc/kvd.yaml; }
read_jaas() { base64 -- "$1"; }
read_admin_token() { cat $data/admin.token; }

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

# --- Packages. ---

# missing VERSION PACKAGE...: prints the packages that are not installed in this version.
missing() {
  lock
  for package in "${@:2}"; do is_installed "$package" "$1" || echo "$package"; done
}

# upload PACKAGE SHA256: stores the rest of the input.
upload() {
  lock
  mkdir -p $cache
  cat <&3 >"$cache/$1.deb"
  [ "$(sha256sum <"$cache/$1.deb")" = "$2  -" ] || fail "$1 did not arrive whole"
}

# A new machine often runs cloud-init or unattended-upgrades, which hold the locks of apt and dpkg.
patiently() {
  local until=$((SECONDS + 600))
  until "$@" >$log.last 2>&1 9>&-; do
    if ((SECONDS > until)) || ! grep -Eq 'Could not get lock|lock was locked|is locked by' $log.last; then
      cat $log.last >>$log
      return 1
    fi
    sleep 2
  done
  cat $log.last >>$log
}

# install_uploaded PACKAGE...
install_uploaded() {
  local wanted=()
  lock
  for package in "$@"; do wanted+=("$cache/$package.deb"); done
  if [[ " $* " = *" keelson-agent "* ]]; then
    # Docker needs the first two. The others are those that the agent's package recommends.
    for package in apparmor ca-certificates rsync restic openssh-client drbd-utils e2fsprogs kmod haproxy tzdata \
      wireguard-tools wireguard-go; do
      is_installed $package '*' || wanted+=("$package")
    done
  fi
  # If one of these two fails in a way that matters, the installation reports it.
  patiently dpkg --force-confold --configure --pending || true
  patiently apt-get update || true
  patiently apt-get install --yes --reinstall --no-remove --no-install-recommends \
    --option Dpkg::Options::=--force-confold "${wanted[@]}" ||
    fail "apt failed, see $log: $(grep -E '^E: |Depends: |^dpkg: error' $log.last | head -n 4 | tr -s ' \n' ' ')"
  rm -rf $cache $log.last
}

# The package restarts the unit, unless a policy-rc.d forbids that. Queued restarts are merged.
run_installed() {
  if runs_replaced "$1"; then systemctl --no-block restart "$1"; else systemctl --no-block start "$1"; fi
}

start_engine() {
  systemctl reset-failed docker.service docker.socket 2>/dev/null || true
  systemctl --quiet enable --now docker || fail "Docker does not start: $(last_message dockerd)"
}

# --- The member of the store. ---

# Without this, the package would start a store of its own.
hold_member() {
  lock
  put $drop_in 644 root "# Written by kvctl: only machines with the cluster's secret are members.
[Unit]
ConditionPathExists=$etc/cluster.secret"
  systemctl daemon-reload
}

# enrol CLUSTER NAME ADDRESS NETWORK
enrol() {
  lock
  put $etc/cluster.id 644 root "$*"
}

# configure_member NAME ADDRESS INITIAL_CLUSTER new|existing SECRET [SETTINGS JAAS]
configure_member() {
  local settings=${6:-} access=(644 root)
  lock
  [[ $settings != *super-digest* ]] || access=(600 keelson)
  if [ -n "${7:-}" ]; then
    install -m 600 -o keelson /dev/null $etc/copied.jaas
    base64 --decode <<<"$7" >$etc/copied.jaas
    sync $etc/copied.jaas
    settings+=$'\n'"zookeeper-jaas-file: $etc/copied.jaas"
  fi
  put $etc/kvd.yaml "${access[@]}" "# Written by kvctl when this machine became a member. \`kvd --help\` lists further settings.
name: \"$1\"
data-dir: $data
cluster-secret-file: $etc/cluster.secret
client-cert-auth: true
auto-compaction-retention: 168h
listen-client-urls: https://$2:2379
advertise-client-urls: https://$2:2379
listen-peer-urls: https://$2:2380
listen-metrics-urls: http://127.0.0.1:2381
initial-advertise-peer-urls: https://$2:2380
initial-cluster: $3
initial-cluster-state: $4$settings"
  put $etc/cluster.secret 400 keelson "$5"
}

# Otherwise the first member would start a second, empty store if it ever lost its data.
end_founding() {
  lock
  put $etc/kvd.yaml 644 root "$(sed 's/^initial-cluster-state: new$/initial-cluster-state: existing/' $etc/kvd.yaml)"
}

start_member() { systemctl --quiet enable kvd; systemctl --no-block start kvd; }

# REQUIRES: the store does not list this machine as a member.
retire_member() {
  lock
  stop kvd
  systemctl reset-failed kvd 2>/dev/null || true
  if [ -e $data ]; then
    rm -rf $data.removed $data/admin.token
    mv $data $data.removed
  fi
  rm -f $etc/copied.jaas $etc/cluster.secret
}

# --- The agent. ---

# configure_agent NAME ADDRESS NETWORK ENDPOINTS [TOKEN]: ADDRESS may be empty.
configure_agent() {
  local text
  lock
  if [ -f $etc/kvagent.conf ]; then
    text=$(sed -E "/^#/! s|--join[ =][^ \"]*|--join $4|" $etc/kvagent.conf)
  else
    text="# kvctl keeps --join up to date. You may add flags: \`kvagent --help\` lists them.
KVAGENT_FLAGS=\"--join $4 --name $1 ${2:+--address $2 }--network $3 --token-file $etc/host.token\""
  fi
  put $etc/kvagent.conf 644 root "$text"
  [ -z "${5:-}" ] || put $etc/host.token 600 root "$5"
  systemctl --quiet enable kvagent
  grep -qszxF -- "$4" "/proc/$(main_pid kvagent)/cmdline" || systemctl restart kvagent
}

forget_identity() { lock; stop kvagent; rm -rf $identity; }
forget_token() { lock; put $etc/host.token 600 root ''; }
stop_agent() { lock; stop kvagent; }

# Removes the cluster's containers and the machine's place in the cluster. Volumes stay.
leave() {
  lock
  stop kvagent
  if [ -f $etc/kvagent.conf ]; then
    (. $etc/kvagent.conf; kvagent leave $KVAGENT_FLAGS)
  fi
  rm -rf $identity $etc/kvagent.conf $etc/host.token $etc/cluster.id
}
