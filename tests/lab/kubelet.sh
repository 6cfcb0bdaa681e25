#!/bin/bash
# Runs containerd and the kubelet on a machine of the lab, without changing the real machine:
# they get their own tree of cgroups, and plain files in place of the kernel's global settings.
# usage: kubelet.sh CGROUP ADDRESS
set -euo pipefail
hierarchies=$(findmnt -rnU -t cgroup,cgroup2 -o FSTYPE,TARGET,FS-OPTIONS)

if [ "$1" != --confined ]; then
  while read -r type path _; do
    mkdir -p "$path/$1"
    for file in cpuset.cpus cpuset.mems; do
      [[ $type = cgroup2 || ! -f $path/$file ]] || cat "$path/$file" >"$path/$1/$file"
    done
    echo $$ >"$path/$1/cgroup.procs"
  done <<<"$hierarchies"
  exec unshare --cgroup --mount bash "$0" --confined "$2"
fi

umount --lazy /sys/fs/cgroup
mount -t tmpfs tmpfs /sys/fs/cgroup
while read -r type path options; do
  mount --mkdir -t "$type" -o "$options" cgroup "$path"
done <<<"$hierarchies"
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
               kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
mount --make-rshared /

containerd --config /srv/containerd.toml &
until timeout 10 ctr version >/dev/null 2>&1; do
  kill -0 $! 2>/dev/null || { echo 'containerd has exited' >&2; exit 1; }
  ((SECONDS < 120)) || { echo 'containerd has not responded for two minutes' >&2; exit 1; }
  sleep 1
done
for image in /srv/*.tar; do ctr --namespace k8s.io images import "$image"; done
exec kubelet --config /srv/kubelet.json --kubeconfig /srv/config --node-ip "$2"
