# Reads backups for a computer that has only kvctl, for remote_backups.cc.

# Runs in a unit, because a recovery may take hours. It ends if kvctl has not polled for 30 s.
recovery_job() {
  { kvctl cluster recover recovery.json "$@" >out 2>err; echo $? >code.new; mv code.new code; } &
  while (($(date +%s) - $(stat -c %Y polled) < 30)); do sleep 1; done
}

# start_recovery ID NAME ENDPOINT RECOVERY_FILE FLAG...: the login and the passwords stay in memory.
start_recovery() {
  local home=/run/keelson-recovery/$1 scratch=/var/lib/keelson-recovery
  lock
  stop keelson-recovery
  command -v restic >/dev/null || fail "restic is not installed; install the package restic"
  trap 'rm -rf /run/keelson-recovery' EXIT
  install -d -m 700 "$home" $scratch
  env -i PATH="$PATH" HOME="$home" kvctl login --endpoints "$3" --name "$2" --token-file $member_data/admin.token
  put "$home/recovery.json" 600 root "$4"
  put "$home/job" 600 root "$(declare -f recovery_job; printf '%q ' recovery_job "${@:5}")"
  touch "$home/polled" "$home/err"
  systemd-run --quiet --collect --unit keelson-recovery --working-directory "$home" --setenv HOME="$home" \
    --setenv TMPDIR=$scratch --property "ExecStopPost=/bin/rm -rf /run/keelson-recovery $scratch" bash job
  trap - EXIT
}

# poll_recovery ID OFFSET: prints CODE,ERRORS,OUTPUT. CODE is empty until the end; the rest is base64.
poll_recovery() {
  cd "/run/keelson-recovery/$1" || fail "the recovery was interrupted"
  touch polled
  [ ! -f code ] || printf %s "$(<code)"
  echo ",$(tail -c "+$(($2 + 1))" err | base64 -w 0),$(base64 -w 0 out)"
}

end_recovery() { lock; [ ! -d "/run/keelson-recovery/$1" ] || stop keelson-recovery; }

# begin_verify PARENT BYTES: prints a new directory. The machine's services must not run out of space.
begin_verify() {
  local needed=$((4 * $2 + 2 ** 30))
  [ -d "$1" ] || fail "--scratch-dir: $1 is not a directory"
  find "$1/" -maxdepth 1 -name 'keelson-uploaded.*' -user root -mtime +0 -exec rm -rf {} +
  (($(df --block-size=1 --output=avail "$1" | tail -n 1) > needed)) ||
    fail "$1 needs $((needed >> 20)) MiB of free space; choose another directory with --scratch-dir"
  mktemp -d "$1/keelson-uploaded.XXXXXX"
}

# append_input FILE SHA256
append_input() { [ "$(tee -a "$1" <&3 | sha256sum)" = "$2  -" ] || fail "cannot write $1"; }

verify_uploaded() { nice kvd snapshot verify "$1/$2" --scratch-dir "$1"; }
end_verify() { [[ $1 != */keelson-uploaded.?????? ]] || rm -rf "$1"; }
