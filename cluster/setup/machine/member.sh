# The member of the store.

# Without this, the package would start a store of its own.
hold_member() {
  lock
  put $drop_in 644 root "# Written by kvctl: only machines with the cluster's secret are members.
[Unit]
ConditionPathExists=$etc/cluster.secret
# A removed member stays off, so that it never forms a second store with other removed ones.
ConditionPathExists=!$data/removed
[Service]
ExecStopPost=-/bin/sh -c 'test x\$\$EXIT_STATUS != x3 || { mkdir -p $data; touch $data/removed; sync $data; }'"
  systemctl daemon-reload
}

# enrol CLUSTER NAME ADDRESS NETWORK
enrol() {
  lock
  put $etc/cluster.id 644 root "$*"
}

# configure_member NAME ADDRESS INITIAL_CLUSTER new|existing SECRET [SETTINGS JAAS]
configure_member() {
  local settings=${6:-} access=(644 root)
  lock
  [[ $settings != *super-digest* ]] || access=(600 keelson)
  if [ -n "${7:-}" ]; then
    install -m 600 -o keelson /dev/null $etc/copied.jaas
    base64 --decode <<<"$7" >$etc/copied.jaas
    sync $etc/copied.jaas
    settings+=$'\n'"zookeeper-jaas-file: $etc/copied.jaas"
  fi
  put $etc/kvd.yaml "${access[@]}" "# Written by kvctl when this machine became a member. \`kvd --help\` lists further settings.
name: \"$1\"
data-dir: $data
cluster-secret-file: $etc/cluster.secret
client-cert-auth: true
auto-compaction-retention: 168h
listen-client-urls: https://$2:2379
advertise-client-urls: https://$2:2379
listen-peer-urls: https://$2:2380
listen-metrics-urls: http://127.0.0.1:2381
initial-advertise-peer-urls: https://$2:2380
initial-cluster: $3
initial-cluster-state: $4$settings"
  put $etc/cluster.secret 400 keelson "$5"
}

# Otherwise the first member would start a second, empty store if it ever lost its data.
end_founding() {
  lock
  put $etc/kvd.yaml 644 root "$(sed 's/^initial-cluster-state: new$/initial-cluster-state: existing/' $etc/kvd.yaml)"
}

restore_secret() { lock; put $etc/cluster.secret 400 keelson "$1"; }

restart_member() { systemctl --quiet enable kvd; systemctl --no-block restart kvd; }
start_member() { systemctl --quiet enable kvd; systemctl --no-block start kvd; }

# A mount point cannot be renamed, so it is copied and emptied.
set_data_aside() {
  if [ -L $data ] || ! mountpoint -q $data; then mv $data $data.removed; return; fi
  rm -rf $data.partial
  if ! cp -a $data/. $data.partial; then
    rm -rf $data.partial $etc/copied.jaas $etc/cluster.secret
    fail "cannot copy $data, which needs $(du -sh $data/ | cut -f 1) of free space in ${data%/*}"
  fi
  sync -f $data.partial
  mv $data.partial $data.removed
  sync ${data%/*}
  find $data -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf {} +
  sync $data
}

# REQUIRES: the store does not list this machine as a member.
retire_member() {
  local number=1
  lock
  stop kvd
  systemctl reset-failed kvd 2>/dev/null || true
  if [ -e $data ]; then
    rm -f $data/admin.token
    # An earlier copy may hold writes that a restored quorum has lost.
    while [ -e $data.removed.$number ]; do number=$((number + 1)); done
    [ ! -e $data.removed ] || mv $data.removed $data.removed.$number
    set_data_aside
  fi
  if [[ ${member_data%/} != "$data" || -n $member_log ]]; then
    # Data on another disk stays there. Without the setting, no later member finds it.
    rm -f $member_data/admin.token
    sed -Ei 's/^(data|wal)-dir:/# &/' $etc/kvd.yaml
  fi
  rm -f $etc/copied.jaas $etc/cluster.secret
}
