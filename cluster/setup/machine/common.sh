# The steps that kvctl runs on a machine, as root. kvctl sends all files of this folder to `bash -s`,
# followed by one call. The arguments therefore reach no command line, unless a step passes them to a program.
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
datagrams=/run/keelson-probe.senders
drop_in=/etc/systemd/system/kvd.service.d/member.conf

# directory_setting NAME: prints the absolute path that kvd.yaml has for this setting, if any.
directory_setting() {
  [ ! -f $etc/kvd.yaml ] || sed -En "s|^$1: *[\"']?(/[[:alnum:]_./+@-]+)[\"']? *(#.*)?$|\1|p" $etc/kvd.yaml
}

# The user may have moved the member's data to another disk. kvctl reads it there, and never moves it.
member_data=$(directory_setting data-dir)
member_data=${member_data:-$data}
member_log=$(directory_setting wal-dir)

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

has() { command -v "$1" >/dev/null; }
main_pid() { systemctl show --property MainPID --value "$1"; }
runs_replaced() { [[ $(readlink "/proc/$(main_pid "$1")/exe") = *' (deleted)' ]]; }
stop() { systemctl stop "$1" 2>/dev/null || [ "$(main_pid "$1")" = 0 ] || fail "cannot stop $1"; }
