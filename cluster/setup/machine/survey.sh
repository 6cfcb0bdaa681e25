# Steps that change nothing.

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
