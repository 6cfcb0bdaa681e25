#!/usr/bin/env bash
# Shows that the simulator notices: runs each deliberate bug, seed by seed, until a rule breaks.
#   mutants.sh KEELSON_SIM [SEEDS]    the simulator of the store, or that of hosts
# It was built with -DKEELSON_MUTANTS=ON.
# Only a broken rule counts, by its message: a violation that the simulator reports, or a check of
# the product. A crash, a check of the simulator's own code or a usage error is a failure of this
# script. Prints a table; exit 0 only if all of them are caught within SEEDS (1000) seeds.
set -uo pipefail
sim=$1
seeds=${2:-1000}
# Only the runs of tests/hosts/run_data.cc can meet these, so their search begins in its range.
data_mutants=(TRASH_ENTRY_NOT_SYNCED TRASH_EXPIRES_AT_ONCE MIRROR_SKIPS_TRASH RESTORE_SKIPS_TRASH
  UNDELETION_NOT_RESUMED CONVERSION_SKIPS_LAST_PASS RESTORE_EXCHANGES_TWICE UNSYNCED_FETCH_TRUSTED)
# These need two clusters.
standby_mutants=(FENCE_ADMITS_WRITES FENCE_RENEWS_LEASES)
if [[ $sim == *hosts* ]]; then
  mutants=(LOCK_NOT_TAKEN GUARD_TOO_LATE STOPPED_RUNS_ON OLD_STATES_STAY UNKNOWN_IS_UNWANTED
    FORGOTTEN_IS_UNWANTED LEFTOVERS_STAY EVENTS_ALONE OLD_RELEASE_COUNTS SECOND_OF_SLOT_STAYS
    REMOVED_STAYS IMAGE_VOLUMES_TIE_NOTHING NEW_VOLUME_STICKS REMOVED_WRITER_IGNORED
    LOST_VOLUME_STARTS_EMPTY PORTS_ARE_SHARED RESTORE_AWAITS_NO_HOST
    STALE_COPY_PROMOTED ACKNOWLEDGED_BEFORE_FENCE RESTORED_MIRROR_TRUSTED
    ADDRESSES_ARE_SHARED ADDRESS_ENDS_WITH_RELEASE
    ENGINE_DOWN_STAYS_READY LIVE_RESTORE_IGNORED BROKEN_HOST_KEEPS_TASKS FULL_DISK_GETS_WORK
    FAILED_PROBES_IGNORED ONE_PROBE_BLAMES READY_RELEASE_TRUSTED STOPPED_SERVICE_IS_DOWN
    SWITCH_BEFORE_LAST_PASS "${data_mutants[@]}")
else
  mutants=(NO_FSYNC ACK_BEFORE_QUORUM COMMIT_OLD_TERM STALE_READ_NONCE APPLIED_APART
    DROP_BEFORE_FLUSH WATCH_SKIPS_REVISION LEASE_ENDS_EARLY MARKER_BEFORE_FILES VOTE_FORGOTTEN
    TRUNCATE_TOO_FAR ACK_AFTER_FAILED_FSYNC AGE_SINCE_RECEIPT
    AGE_BEFORE_APPLIED AGE_WITHOUT_DRIFT MIN_REVISION_PASSED
    FLUSH_LOSES_BYTE OVERWRITE_NOT_FLUSHED EVICT_UNFLUSHED RANGE_SKIPS_FROZEN VALUE_DIES_WHEN_REPLACED
    RANGE_SHOWS_FIRST_VERSION GROUP_ANSWERS_SWAPPED UNKNOWN_DISK_COUNTS
    NAME_APPLIED_AGAIN NAME_FORGOTTEN NAMES_NOT_IN_SNAPSHOTS REFUSAL_FORGOTTEN ANSWER_CUT_SHORT
    RIGHTS_JUDGED_EARLY NESTED_UNCHECKED WATCH_NOT_JUDGED_AGAIN
    FOREIGN_LOG_TAKEN ANSWERS_NOT_FLUSHED PEERS_NOT_FLUSHED
    DAMAGED_ENTRIES_CUT ONE_DENIAL_DROPS_ENTRY LOST_STORE_SERVES REPAIR_SKIPS_LOG
    ZK_EXPIRY_DELETES_BLINDLY ZK_OLD_CONNECTION_WRITES ZK_FAILED_MULTI_STAYS ZK_CUT_OFF_RESPONDS
    ZK_EXPIRY_BY_LOCAL_STATE ZK_UNKNOWN_IS_FAILED ZK_READ_SEES_LATER_WRITE ZK_RESPONSE_BEFORE_EVENT
    ZK_WATCHES_SURVIVE_SNAPSHOT "${standby_mutants[@]}")
fi
# These bugs must break their own rule. Any other rule would have caught them by accident.
declare -A own_rules=(
  [ZK_WATCHES_SURVIVE_SNAPSHOT]='the ZooKeeper client'
  [FENCE_ADMITS_WRITES]='a fenced cluster has applied a write'
  [FENCE_RENEWS_LEASES]='has renewed a lease in the mode FOLLOW_FENCED'
  [IMAGE_VOLUMES_TIE_NOTHING]='is placed away from the data of'
  [SWITCH_BEFORE_LAST_PASS]='finds .* of the .* writes'
  [TRASH_ENTRY_NOT_SYNCED]='neither in a copy nor in the trash'
  [TRASH_EXPIRES_AT_ONCE]='neither in a copy nor in the trash'
  [MIRROR_SKIPS_TRASH]='neither in a copy nor in the trash'
  [RESTORE_SKIPS_TRASH]='neither in a copy nor in the trash'
  [UNDELETION_NOT_RESUMED]='in the middle of its undeletion'
  [CONVERSION_SKIPS_LAST_PASS]='finds .* of the .* writes'
  [RESTORE_EXCHANGES_TWICE]='does not find the restored data'
  [UNSYNCED_FETCH_TRUSTED]='does not find the restored data'
  [NEW_VOLUME_STICKS]='starts on an empty'
  [ENGINE_DOWN_STAYS_READY]='counts as ready, but does not run'
  [LIVE_RESTORE_IGNORED]='runs on .* and on|is replaced, although'
  [BROKEN_HOST_KEEPS_TASKS]='cannot serve, but is not replaced'
  [FULL_DISK_GETS_WORK]='is placed on the broken host'
  [FAILED_PROBES_IGNORED]='cannot reach it|reports no problem'
  [READY_RELEASE_TRUSTED]='has not served for'
  [STOPPED_SERVICE_IS_DOWN]='a healed cluster has the problem'
  [ONE_PROBE_BLAMES]='is replaced, although')
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

# try MUTANT: writes its row of the table.
try() {
  local mutant=$1 log=$dir/$1.log begin=$SECONDS code seed=0 rule mode=()
  [[ " ${standby_mutants[*]} " != *" $mutant "* ]] || mode=(--standby)
  [[ " ${data_mutants[*]} " != *" $mutant "* ]] || seed=3000000
  local last=$((seed + seeds))
  # If another rule breaks first, the search continues with the next seed.
  while true; do
    code=0
    # One job runs the seeds in order and ends at the first that fails, naming it.
    KEELSON_MUTANT=$mutant "$sim" "${mode[@]}" --first $((seed + 1)) --seeds $((last - seed)) --jobs 1 \
      >"$log" 2>&1 || code=$?
    rule=$(grep -a -m1 -E '^(violation at |[^ ]+:[0-9]+: check failed: )' "$log" |
      tr -cd '[:print:]\n' | grep -v -E '^([^ ]*/)?tests/' | sed -E 's|^[^ ]*/(\w+/[^ /]+: check failed)|\1|')
    if [ "$code" -ne 1 ] || [ -z "$rule" ]; then
      seed=- rule="NOT CAUGHT (exit code $code: $(tail -1 "$log"))"
      break
    fi
    seed=$(sed -n 's/^seed \([0-9]*\) failed;.*/\1/p' "$log" | head -1)
    [[ ! $rule =~ ${own_rules[$mutant]:-.} ]] || break
    rule="NOT CAUGHT by its own rule, but by: $rule"
    [ "${seed:-$last}" -lt "$last" ] || break
  done
  printf '%-26s %7s %8d  %.140s\n' "$mutant" "$seed" $((SECONDS - begin)) "$rule" >"$dir/$mutant.row"
}

running=0
for mutant in "${mutants[@]}"; do
  [ $((running++)) -lt "$(nproc)" ] || wait -n
  try "$mutant" &
done
wait
printf '%-26s %7s %8s  %s\n' mutant seed seconds 'caught by'
for mutant in "${mutants[@]}"; do cat "$dir/$mutant.row"; done
if grep -q 'NOT CAUGHT' "$dir"/*.row; then exit 1; fi
