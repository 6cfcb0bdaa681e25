# Installs Keelson and the programs that it needs.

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
