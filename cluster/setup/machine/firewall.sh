# The rules for ufw and firewalld. A SOURCE of traffic is the address of another machine, `nat` for the hosts
# behind NAT, whose addresses are unknown, `visitors` or `tunnel`.
# The comment in ufw and the priority in firewalld mark a rule as ours. No other rule is ever deleted.

has_ufw() { [[ $(ufw status 2>/dev/null) = 'Status: active'* ]]; }
has_firewalld() { systemctl --quiet is-active firewalld; }

# ufw_rules SOURCE...: prints them in the spelling of `ufw show added`.
ufw_rules() {
  local source
  for source in "$@"; do
    case $source in
      tunnel) echo allow in on keelson-wg ;;
      visitors) printf 'allow %s\n' 80/tcp 443/tcp ;;
      nat) printf 'allow %s\n' 2379,7600/tcp 7600/udp ;;
      *) printf "allow from $source to any port %s proto %s\n" 2379,2380,7600 tcp 7600 udp ;;
    esac
  done
}

# rich_rules SOURCE: prints them in the spelling of `firewall-cmd --list-rich-rules`, without its quotes.
rich_rules() {
  local rule='rule priority=7600' accept='port port=%s protocol=%s accept\n'
  case $1 in
    tunnel) ;;  # The agent gives the tunnel its zone.
    visitors) printf "$rule $accept" 80 tcp 443 tcp ;;
    nat) printf "$rule family=ipv4 $accept" 2379 tcp 7600 tcp 7600 udp ;;
    *) printf "$rule family=ipv4 source address=$1 $accept" 2379-2380 tcp 7600 tcp 7600 udp ;;
  esac
}

zone_of() { firewall-cmd "--get-zone-of-interface=${1:-none}" 2>/dev/null || firewall-cmd --get-default-zone; }

# firewalld_commands add|remove DEVICE SOURCE...: prints the commands that would change something.
# A reload would drop the rules of other programs, so both configurations change.
firewalld_commands() {
  local zone command listed source flags select=-xF
  [ "$1" = remove ] || select=-vxF
  zone=$(zone_of "$2")
  for command in "firewall-cmd --zone=$zone" "firewall-cmd --permanent --zone=$zone"; do
    listed=$($command --list-rich-rules | tr -d '"') || fail "cannot read the zone $zone of firewalld"
    for source in "${@:3}"; do
      flags=$(rich_rules "$source" | grep $select -f <(echo "$listed") | sed "s/.*/--$1-rich-rule='&'/") || continue
      echo "$command ${flags//$'\n'/ }"
    done
  done
}

device_with() { ip -4 -oneline address show to "$1" | awk 'NR == 1 { print $2 }'; }
default_device() { ip -4 route show default | sed -n '1s/.* dev \([^ ]*\).*/\1/p'; }

# missing_rules ADDRESS SOURCE...: prints the commands that admit the sources to this machine.
missing_rules() {
  local added sources=" ${*:2} "
  if has_ufw; then
    added=$(ufw show added | sed -e 's/^ufw //' -e 's/ comment .*//')
    ufw_rules "${@:2}" | grep -vxF -f <(echo "$added") | sed 's/.*/ufw & comment keelson/' || true
  fi
  if has_firewalld; then
    firewalld_commands add "$(device_with "$1")" ${sources/ visitors / }
    [[ $sources != *' visitors '* ]] || firewalld_commands add "$(default_device)" visitors
  fi
}

run_rule() { eval "$1" </dev/null >>$log 2>&1 || fail "\`$1\` failed: $(tail -n 1 $log)"; }

# change_firewall COMMAND: runs a line that a function of this file has printed.
change_firewall() {
  lock
  run_rule "$1"
}

# open_for_probes COMMAND...: runs lines of missing_rules. A unit reverts them when it ends, as the listeners do.
open_for_probes() {
  local command undo=/run/keelson-probe.undo
  lock
  : >$undo
  systemd-run --quiet --collect --unit keelson-probe-firewall --property TimeoutStopSec=1200 \
    --property "ExecStopPost=$(command -v flock) /run/keelson-setup.lock bash $undo" sleep 300
  for command in "$@"; do
    [[ $command != *--permanent* ]] || continue
    sed -e 's/^ufw \(.*\) comment keelson$/ufw delete \1/' -e 's/--add-rich/--remove-rich/g' <<<"$command" >>$undo
    run_rule "$command"
  done
}

# delete_rules ADDRESS SOURCE...
delete_rules() {
  local ours command
  {
    if has_ufw; then
      ours=$(ufw show added | sed -n "s/^ufw \(.*\) comment 'keelson'$/\1/p")
      ufw_rules "${@:2}" | grep -xF -f <(echo "$ours") | sed 's/^/ufw delete /' || true
    fi
    if has_firewalld; then firewalld_commands remove "$(device_with "$1")" "${@:2}"; fi
  } | while read -r command; do change_firewall "$command"; done
}
