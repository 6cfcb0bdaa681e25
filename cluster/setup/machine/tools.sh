# Docker and the other programs that the agent runs. An installed one is kept, whatever its source.

# The columns: a program or a file, its package for apt and for dnf, and the feature that needs it.
# Without a feature, the tool is required. With "-", only some machines need it.
tools() {
  echo "nft nftables nftables
iptables iptables iptables-nft
wg wireguard-tools wireguard-tools
wireguard-go wireguard-go wireguard-go -
/etc/ssl/certs/ca-certificates.crt ca-certificates ca-certificates -
haproxy haproxy haproxy routes and HTTPS
knsupdate knot-dnsutils knot-utils -
rsync rsync rsync moves of volumes
restic restic restic backups
ssh openssh-client openssh-clients backups by SFTP
drbdsetup drbd-utils drbd-utils mirrored volumes
mkfs.ext4 e2fsprogs e2fsprogs mirrored volumes
modprobe kmod kmod mirrored volumes
/usr/share/zoneinfo/UTC tzdata tzdata schedules with a time zone"
}

# Prints the package and the feature of each tool that the machine lacks.
missing_tools() {
  local tool deb rpm feature manager
  manager=$(package_manager)
  tools | while read -r tool deb rpm feature; do
    if has "$tool" || [[ $tool = /* && -e $tool ]]; then continue; fi
    if [ "$manager" = dnf ]; then echo "$rpm $feature"; else echo "$deb $feature"; fi
  done
}

missing_required_tools() { missing_tools | awk 'NF == 1 { print $1 }'; }

missing_optional_tools() {
  missing_tools | awk 'NF > 1 && $2 != "-"'
  ! lacks_skopeo || echo skopeo images in zstd
}

# Prints apt, dnf or files. Either family of systems also offers the other's tools, and some have a read-only /usr.
package_manager() {
  if [ ! -w /usr ]; then echo files
  elif has apt-get && [ -s /var/lib/dpkg/status ]; then echo apt
  elif has dnf && has rpm; then echo dnf
  else echo files
  fi
}

# A new machine often runs cloud-init or automatic updates, which hold the package manager's locks.
patiently() {
  local until=$((SECONDS + 600))
  until "$@" >$log.last 2>&1 9>&-; do
    if ((SECONDS > until)) ||
      ! grep -Eq 'Could not get lock|lock was locked|is locked by|transaction lock' $log.last; then
      cat $log.last >>$log
      return 1
    fi
    sleep 2
  done
  cat $log.last >>$log
}

# Filters the output of a package manager into one line.
errors_of_output() {
  grep -Ei -m 4 '^E: |Depends: |^(dpkg: )?error|is needed by|needs .* space|unable to execute' | tr -s ' \t\r\n' ' '
}

last_errors() { errors_of_output <$log.last; }

# If a command fails in a way that matters, the installation reports it.
prepare_package_manager() {
  [ "$(package_manager)" = apt ] || return 0
  patiently dpkg --force-confold --configure --pending || true
  patiently apt-get update || true
}

install_packages() {
  case $(package_manager) in
    apt) patiently apt-get install --yes --no-remove --no-install-recommends \
      --option Dpkg::Options::=--force-confold "$@" ;;
    dnf) patiently dnf install --assumeyes --setopt=install_weak_deps=False "$@" ;;
  esac
}

# offered PACKAGE...: prints those that the machine's sources have under this very name.
offered() {
  case $(package_manager) in
    apt) apt-cache policy "$@" | awk -F : '/^[^ ]/ { name = $1 } /Candidate: [^(]/ { print name }' ;;
    dnf) dnf --quiet --assumeyes repoquery --queryformat '%{name}\n' "$@" ;;
  esac 2>/dev/null | grep -xF "${@/#/-e}" | sort -u || true
}

has_engine() { has dockerd || [ -S /var/run/docker.sock ] || systemctl cat docker.service &>/dev/null; }

# Prints nothing unless the engine responds to the command `docker`.
engine_version() {
  timeout 30 docker --host unix:///var/run/docker.sock version --format '{{.Server.Version}}' 2>/dev/null || true
}

engine_packages() {
  case $(package_manager) in
    apt) if has docker && [ -n "$(offered docker-ce)" ]; then offered docker-ce apparmor
      else offered docker.io docker-cli apparmor; fi ;;
    dnf) offered docker-ce moby-engine docker | sed -n 1p ;;
  esac
}

# Installs as much as it can. start_engine insists on the required part.
install_tools() {
  local package wanted
  wanted=$(missing_tools | cut -d ' ' -f 1)
  wanted=$([ -z "$wanted" ] || offered $wanted; has_engine || engine_packages)
  if [ -z "$wanted" ] || install_packages $wanted; then return; fi
  for package in $wanted; do install_packages "$package" || true; done
}

missing_requirements() { missing_required_tools; has_engine || echo Docker; }

start_engine() {
  local lacking
  lock
  if [ -n "$(missing_requirements)" ]; then
    prepare_package_manager
    install_tools
    lacking=$(missing_requirements | paste -sd ' ')
    [ -z "$lacking" ] || fail "cannot install $lacking from the machine's package sources; see $log"
  fi
  # Its owner may start Docker in another way.
  if ! systemctl --quiet is-active docker && [ -n "$(engine_version)" ]; then return; fi
  systemctl reset-failed docker.service docker.socket 2>/dev/null || true
  systemctl --quiet enable --now docker || fail "Docker does not start: $(last_message dockerd)"
}

# Docker before version 23 needs skopeo for images in zstd.
lacks_skopeo() { ! has skopeo && [[ $(engine_version) =~ ^(19|20)\. ]]; }

# missing_optional_tools reports a failure.
install_skopeo() {
  local packages=skopeo
  lacks_skopeo || return 0
  lock
  # These two are the smaller alternatives among its dependencies.
  [ "$(package_manager)" != apt ] || packages+=" $(offered gpg netavark)"
  if install_packages $packages; then return; fi
  # The lists of apt may be old if this run has installed nothing else.
  prepare_package_manager
  install_packages $packages || true
}

# Prints what a new machine has and cannot get, for capabilities.cc.
capabilities() {
  local program
  getconf GNU_LIBC_VERSION 2>/dev/null || true
  if [ -e /snap/bin/docker ]; then echo engine snap
  elif [[ $(docker --version 2>&1; readlink /var/run/docker.sock) = *podman* ]]; then echo engine podman
  elif has_engine; then echo "engine $(engine_version)"
  # The lists of apt are often empty until the installation updates them.
  elif [[ $(package_manager) != apt && -z $(engine_packages) ]]; then echo lacks Docker
  fi
  [ "$(package_manager)" != files ] || missing_required_tools | sed 's/^/lacks /'
  [ "$(installer)" = files ] || return 0
  for program in tar gzip systemd-sysusers; do has $program || echo "lacks $program"; done
  [ -w /usr/local ] || echo read-only /usr/local
}
