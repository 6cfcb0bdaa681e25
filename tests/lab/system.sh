#!/bin/bash
# Starts systemd on a Debian system, as the first process of new PID and mount namespaces.
# usage: system.sh IMAGE CGROUP
# IMAGE has `root`, which stays unchanged, and `archive` for apt. Writes go to /srv.
set -euo pipefail
image=$1 cgroup=$2
root=/srv/root

# Prints the type, the path and the options of each hierarchy of control groups.
hierarchies() { findmnt --raw --noheadings --uniq --types cgroup,cgroup2 --output FSTYPE,TARGET,FS-OPTIONS; }

if [ "${3:-}" != confined ]; then
  # Systems in one control group would stop each other's services.
  while read -r type path _; do
    mkdir -p "$path/$cgroup"
    for file in cpuset.cpus cpuset.mems; do
      [[ $type = cgroup2 || ! -f $path/$file ]] || cat "$path/$file" >"$path/$cgroup/$file"
    done
    echo $$ >"$path/$cgroup/cgroup.procs"
  done <<<"$(hierarchies)"
  exec unshare --cgroup "$0" "$image" "$cgroup" confined
fi

mkdir -p $root /srv/{changes,work,docker}
mount -t overlay -o "lowerdir=$image/root,upperdir=/srv/changes,workdir=/srv/work" overlay $root
mount --mkdir --bind /srv/docker $root/var/lib/docker  # Docker's layers cannot lie on an overlay.
mount --mkdir --bind -o ro "$image/archive" $root/srv/archive
mount -t proc proc $root/proc
mount --bind /run/boot_id $root/proc/sys/kernel/random/boot_id  # The agent recognises a reboot by it.
mount -t sysfs sysfs $root/sys
mount -o remount,bind,ro $root/sys
mount -t tmpfs -o mode=755 tmpfs $root/sys/fs/cgroup
while read -r type path options; do
  mount --mkdir -t "$type" -o "$options" cgroup "$root$path"
done <<<"$(hierarchies)"
mount -t tmpfs -o mode=755 tmpfs $root/dev
cp -a /dev/{null,zero,full,random,urandom,tty} $root/dev
cp -a --parents /dev/net/tun $root
mount --mkdir -t devpts -o newinstance,ptmxmode=666,gid=5 devpts $root/dev/pts
ln -s pts/ptmx $root/dev/ptmx
cp /etc/{hostname,hosts,machine-id,resolv.conf} $root/etc

cd $root
pivot_root . mnt
umount --lazy /mnt
mount --make-rshared /
exec env container=lab /lib/systemd/systemd
