#!/bin/bash
# Mounts the file systems of a machine, as the first process in its new namespaces, and runs its init.
# usage: boot.sh DISK NAME [ro:DIRECTORY|rw:DIRECTORY]... -- COMMAND...
# Each DIRECTORY of the real machine stays visible at its own path.
set -euo pipefail
disk=$1 name=$2
shift 2

# The mounts below hide these directories, so they are first attached to the new /run.
mount -t tmpfs -o mode=755 tmpfs /run
stage=/run/stage
mkdir -p $stage/{disk,cgroup} /run/lock
mount --bind "$disk" $stage/disk
mount --rbind /sys/fs/cgroup $stage/cgroup
shared=()
while [ "$1" != -- ]; do
  mount --mkdir --bind -o "${1%%:*}" "${1#*:}" $stage/${#shared[@]}
  shared+=("${1#*:}")
  shift
done
shift

mkdir -p $stage/disk/{etc,.etc-work}
mount -t overlay -o lowerdir=/etc,upperdir=$stage/disk/etc,workdir=$stage/disk/.etc-work overlay /etc
for directory in /srv /var/lib /var/log /home /root /usr/local/sbin /tmp /var/tmp; do
  mkdir -p $stage/disk$directory
  mount --bind $stage/disk$directory $directory
done
chmod 1777 /tmp /var/tmp
mount -t tmpfs tmpfs /dev/shm
# A new sysfs shows the network devices of this machine.
mount -t sysfs sysfs /sys
mount --move $stage/cgroup /sys/fs/cgroup
for number in "${!shared[@]}"; do
  mount --mkdir --move "$stage/$number" "${shared[number]}"
done
umount --lazy $stage/disk
rmdir $stage/* $stage

cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
echo "$name" >/proc/sys/kernel/hostname
ip link set lo up
# Docker expects shared mounts, as systemd sets them up.
mount --make-rshared /
cd /
exec tini -- "$@"
