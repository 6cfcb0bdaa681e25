# Installs Keelson from .deb files, from .rpm files, or from the tarball.

# Prints apt, dnf or files. An installation from the tarball stays one.
installer() {
  local units=/usr/local/lib/systemd/system
  if [[ -f $units/kvd.service || -f $units/kvagent.service ]]; then echo files; else package_manager; fi
}

program_of() {
  case $1 in
    keelson-server) echo kvd ;;
    keelson-agent) echo kvagent ;;
    keelson-client) echo kvctl ;;
  esac
}

# files_of PACKAGE: prints the files that make up a version, on a machine without apt. The program is the last.
files_of() {
  local prefix=/usr/local
  [ "$(installer)" = files ] || prefix=/usr
  [ "$1" = keelson-client ] || echo "$prefix/lib/systemd/system/$(program_of "$1").service"
  echo "$prefix/bin/$(program_of "$1")"
}

# version_of PACKAGE: prints nothing if it is not installed. Without apt, a rollback restores only
# files, so the program itself is asked. One that does not start has the version 0.
version_of() {
  local program question=--version
  if [ "$(installer)" = apt ]; then
    dpkg-query --show --showformat='${db:Status-Status} ${Version}\n' "$1" 2>/dev/null |
      sed -E -e '/^(not-installed|config-files) /d' -e 's/^[^ ]* //' || true
    return
  fi
  program=$(files_of "$1" | tail -n 1)
  [ -e "$program" ] || return 0
  [ "$1" != keelson-client ] || question=version
  { timeout 60 "$program" $question 2>/dev/null || true; } |
    sed -En 's/^(Keelson kvd|kv[a-z]+ version:) ([^, ]+).*/\2/p' | grep . || echo 0
}

# is_installed PACKAGE VERSION: an interrupted installation does not count.
is_installed() {
  [ "$(version_of "$1")" = "$2" ] || return 1
  case $(installer) in
    apt) [ "$(dpkg-query --show --showformat='${db:Status-Status}' "$1")" = installed ] ;;
    dnf) rpm --quiet --query "$1" ;;
  esac
}

# missing VERSION PACKAGE...: prints the packages that are not installed in this version.
missing() {
  lock
  for package in "${@:2}"; do is_installed "$package" "$1" || echo "$package"; done
}

# upload FILE SHA256: stores the rest of the input.
upload() {
  lock
  mkdir -p $cache
  if cat <&3 >"$cache/$1" && [ "$(sha256sum <"$cache/$1")" = "$2  -" ]; then return; fi
  end_installation
  fail "$1 did not arrive whole; check the free space in ${cache%/*}"
}

# The drop-in of a failed run would keep a later installation by hand from starting.
end_installation() {
  rm -rf $cache $log.last
  [ -n "$(version_of keelson-server)" ] || rm -f $drop_in
}

# install_uploaded PACKAGE...
install_uploaded() {
  local files=("${@/#/$cache/}")
  lock
  trap end_installation EXIT
  prepare_package_manager
  [[ " $* " != *" keelson-agent "* ]] || install_tools
  case $(installer) in
    apt) install_packages --reinstall "${files[@]/%/.deb}" || fail "apt failed, see $log: $(last_errors)" ;;
    # dnf would skip a version that its database lists, although a rollback has replaced the files.
    dnf) patiently rpm --upgrade --force --nosignature "${files[@]/%/.rpm}" ||
      fail "rpm failed, see $log: $(last_errors)" ;;
    files) install_from_tarball "$@" ;;
  esac
}

install_from_tarball() {
  local package file tree=$cache/tree
  rm -rf $tree
  mkdir -p $tree $etc
  tar --extract --gzip --no-same-owner --strip-components 1 --directory $tree --file $cache/keelson.tar.gz ||
    fail "cannot unpack the tarball in $cache"
  if [[ " $* " = *" keelson-server "* ]] && ! id keelson &>/dev/null; then
    systemd-sysusers - <$tree/lib/sysusers.d/keelson.conf
  fi
  mkdir -p /usr/local/share/doc
  cp -R $tree/share/doc/. /usr/local/share/doc  # With the licence notices.
  for package in "$@"; do
    for file in $(files_of "$package"); do
      # A running program cannot be overwritten, and a power loss must leave a whole one.
      install -D -m "$(stat -c %a "$tree/${file#/usr/local/}")" "$tree/${file#/usr/local/}" "$file.new"
      sync "$file.new"
      mv "$file.new" "$file"
      sync "${file%/*}"
      [[ $file != *.service ]] || systemctl daemon-reload
    done
  done
}

# A package restarts its unit, unless a policy-rc.d forbids that. Queued restarts are merged.
run_installed() {
  if runs_replaced "$1"; then systemctl --no-block restart "$1"; else systemctl --no-block start "$1"; fi
}
