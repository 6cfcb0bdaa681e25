# The RPM packages. portable.py defines keelson_version, keelson_glibc and keelson_build.
# As is usual with RPM, an installation neither enables nor starts a unit.

# The programs must stay the same files as in the other packages.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w3.zstdio

# Runs `systemctl --no-block VERB UNIT`, unless policy-rc.d forbids ACTION: ACTION VERB UNIT.
%define control_unit() \
if [ -d /run/systemd/system ]; then \
  systemctl daemon-reload \
  policy=0 \
  [ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d %3 %1 || policy=$? \
  case $policy in \
    0 | 104) systemctl --no-block %2 %3 ;; \
    *) echo "policy-rc.d returned $policy, so there is no %1 of %3." >&2 ;; \
  esac \
fi

# Runs before a removal. The data stays.
%define retire_unit() \
if [ "$1" = 0 ]; then \
  rm -f /etc/systemd/system/multi-user.target.wants/%1 \
  [ ! -d /run/systemd/system ] || systemctl stop %1 \
fi

Name: keelson
Version: %{keelson_version}
Release: 1
Summary: Strongly consistent key-value store
License: LicenseRef-none-yet

%description
Keelson is a key-value store that speaks etcd's protocol, and a container cluster on it.

%package server
Summary: Strongly consistent key-value store: the server
AutoReqProv: no
Requires: glibc >= %{keelson_glibc}
Requires(pre): /usr/sbin/useradd

%description server
This package has kvd, one member of the store.

%package agent
Summary: Containers over many hosts: the agent
AutoReqProv: no
Requires: glibc >= %{keelson_glibc}, nftables, iptables, iproute
Recommends: (docker-ce or moby-engine), rsync, restic, drbd-utils, e2fsprogs, kmod, haproxy, knot-utils
Recommends: ca-certificates, tzdata, wireguard-tools

%description agent
This package has kvagent, which runs once on each host. It needs Docker.

%package client
Summary: Command line of Keelson, for people and scripts
AutoReqProv: no
Requires: glibc >= %{keelson_glibc}
Recommends: openssh-clients, ca-certificates, tzdata

%description client
This package has kvctl, which reads and writes keys, and runs compose files on a cluster.

%install
for component in server agent kvctl; do
  DESTDIR='%{buildroot}' cmake --install '%{keelson_build}' --component $component --prefix /usr --strip
done
mv '%{buildroot}/usr/share/zsh/vendor-completions' '%{buildroot}/usr/share/zsh/site-functions'

%pre server
getent group keelson >/dev/null || groupadd --system keelson
getent passwd keelson >/dev/null ||
  useradd --system --gid keelson --home-dir /var/lib/keelson --shell /sbin/nologin keelson

%post server
%control_unit restart try-restart kvd.service

%preun server
%retire_unit kvd.service

%post agent
%control_unit restart try-restart kvagent.service

%preun agent
%retire_unit kvagent.service

%files server
%dir /etc/keelson
%config(noreplace) /etc/keelson/kvd.yaml
/usr/bin/kvd
/usr/lib/systemd/system/kvd.service
/usr/lib/sysusers.d/keelson.conf
/usr/share/doc/keelson-server
/usr/share/man/man1/kvd.1.gz

%files agent
/usr/bin/kvagent
/usr/lib/systemd/system/kvagent.service
/usr/share/doc/keelson-agent
/usr/share/man/man1/kvagent.1.gz

%files client
/usr/bin/kvctl
/usr/share/bash-completion/completions/kvctl
/usr/share/doc/keelson-client
/usr/share/fish/vendor_completions.d/kvctl.fish
/usr/share/keelson
/usr/share/man/man1/kvctl*
/usr/share/zsh/site-functions/_kvctl
