# The agent.

# configure_agent NAME ADDRESS NETWORK ENDPOINTS [TOKEN]: ADDRESS may be empty.
configure_agent() {
  local text
  lock
  if [ -f $etc/kvagent.conf ]; then
    text=$(sed -E "/^#/! s|--join[ =][^ \"]*|--join $4|" $etc/kvagent.conf)
  else
    text="# kvctl keeps --join up to date. You may add flags: \`kvagent --help\` lists them.
KVAGENT_FLAGS=\"--join $4 --name $1 ${2:+--address $2 }--network $3 --token-file $etc/host.token\""
  fi
  put $etc/kvagent.conf 644 root "$text"
  [ -z "${5:-}" ] || put $etc/host.token 600 root "$5"
  systemctl --quiet enable kvagent
  grep -qszxF -- "$4" "/proc/$(main_pid kvagent)/cmdline" || systemctl restart kvagent
}

forget_identity() { lock; stop kvagent; rm -rf $identity; }
forget_token() { lock; put $etc/host.token 600 root ''; }
stop_agent() { lock; stop kvagent; }

# Removes the cluster's containers and the machine's place in the cluster. Volumes stay.
leave() {
  lock
  stop kvagent
  if [ -f $etc/kvagent.conf ]; then
    (. $etc/kvagent.conf; kvagent leave $KVAGENT_FLAGS)
  fi
  rm -rf $identity $etc/kvagent.conf $etc/host.token $etc/cluster.id
}
