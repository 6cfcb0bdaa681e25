# Saves installed packages and installs them again, for saved_packages.cc, which names the files.
saved=/var/lib/keelson-rollback

saved_kind() { if [ "$(installer)" = apt ]; then echo "$(uname -m).deb"; else echo "$(uname -m).$(installer).tar"; fi; }

# Prints the kind of file that suits this machine, and then the saved files.
list_saved() {
  lock
  saved_kind
  [ ! -d $saved ] || ls $saved
}

# Filters paths. A system may leave out files of a package, such as its manual pages.
existing_files() {
  local path
  while read -r path; do
    if [[ $path = /* && $path != /etc/* && -f $path ]]; then echo "${path#/}"; fi
  done
}

# repack_deb PACKAGE FILE. Unlike dpkg-repack, it leaves out kvd.yaml. Otherwise dpkg would take the
# member's settings for the package's default, and replace them at the next upgrade.
repack_deb() {
  local root=$saved/.root script
  rm -rf $root
  mkdir -p $root/DEBIAN
  dpkg-query --listfiles "$1" | existing_files | tar -cf - -T - | tar -xf - -C $root
  dpkg-query --status "$1" |
    awk '/^[^ ]/ { keep = !/^(Status|Conffiles|Config-Version):/ } keep' >$root/DEBIAN/control
  for script in $(dpkg-query --control-list "$1"); do
    dpkg-query --control-show "$1" "$script" >"$root/DEBIAN/$script"
    [[ $script != p* ]] || chmod 755 "$root/DEBIAN/$script"
  done
  dpkg-deb -Zgzip -z1 --build $root "$2" >/dev/null
  rm -rf $root
}

# save_package PACKAGE VERSION FILE
save_package() {
  lock
  [ "$(version_of "$1")" = "$2" ] || fail "the version of $1 has changed meanwhile"
  mkdir -p $saved
  if [[ $3 = *.deb ]]; then repack_deb "$1" $saved/.new; else files_of "$1" | existing_files | tar -cf $saved/.new -T -; fi
  keep_saved "$3"
}

keep_saved() {
  sync $saved/.new
  mv $saved/.new "$saved/$1"
  sync $saved
}

# read_saved FILE PART: prints 8 MiB in base64, and nothing behind the end.
read_saved() { dd if="$saved/$1" bs=8M skip="$2" count=1 iflag=fullblock status=none | base64 -w 0; }

# receive_saved FILE SHA256: stores the rest of the input.
receive_saved() {
  lock
  mkdir -p $saved
  cat <&3 >$saved/.new
  [ "$(sha256sum <$saved/.new)" = "$2  -" ] || fail "$1 did not arrive whole"
  keep_saved "$1"
}

dependencies_of_saved() { [[ $1 != *.deb ]] || dpkg-deb --field "$saved/$1" Depends; }

# why_unsatisfiable DEPENDENCIES: prints apt's reason, or nothing if apt can install them.
why_unsatisfiable() {
  local output
  if output=$(apt-get --simulate --no-remove --no-install-recommends satisfy "$1" 2>&1); then return; fi
  # apt plans nothing beside a half-installed package, which the rollback may be about to replace.
  [[ $output != *'package keelson-'*' needs to be reinstalled'* ]] || return 0
  errors_of_output <<<"$output" || echo "apt failed: ${output##*$'\n'}"
}

forget_saved() { lock; rm -f "$saved/$1"; }

# The program comes last, because it reports the installed version.
unpack_saved() {
  local root=$saved/.root path
  rm -rf $root
  mkdir $root
  tar -xf "$1" -C $root
  for path in $(tar -tf "$1" | sort -r); do
    install -D -m "$(stat -c %a "$root/$path")" "$root/$path" "/$path.new"
    sync "/$path.new"
    mv "/$path.new" "/$path"
    ! command -v restorecon >/dev/null || restorecon "/$path"
  done
  rm -rf $root
  systemctl daemon-reload
}

# install_saved PACKAGE VERSION FILE
install_saved() {
  lock
  ! is_installed "$1" "$2" || return 0
  if [[ $3 = *.deb ]]; then
    # apt fetches the libraries of the former version if they have been removed since.
    patiently dpkg --force-confold --configure --pending || true
    patiently apt-get install --yes --reinstall --allow-downgrades --no-remove --no-install-recommends \
      --option Dpkg::Options::=--force-confold "$saved/$3" || fail "apt cannot install $saved/$3, see $log: $(last_errors)"
  else
    unpack_saved "$saved/$3"
  fi
  is_installed "$1" "$2" || fail "$saved/$3 has not installed version $2"
}

# begin_trial VERSION FILE: installs a saved kvd that may refuse the data, and keeps the present one.
begin_trial() {
  local present
  lock
  present=$(version_of keelson-server)
  if [ "$present" != "$1" ] && is_installed keelson-server "$present"; then
    end_trial
    save_package keelson-server "$present" ".trial_${present}_$(saved_kind)"
  fi
  install_saved keelson-server "$1" "$2"
  run_installed kvd
}

undo_trial() {
  local file
  for file in "$saved"/.trial_*; do
    [ -f "$file" ] || return 0
    install_saved keelson-server "$(cut -d _ -f 2 <<<"$file")" "${file##*/}"
  done
  run_installed kvd
  end_trial
}

end_trial() { rm -f "$saved"/.trial_*; }
