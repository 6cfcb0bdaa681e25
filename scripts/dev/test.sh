# shellcheck shell=bash
# Part of ./dev: the test suites and the simulators.

need_browser() { need chromium chromium-driver python3-selenium fonts-dejavu-core; }

# The tests compare kvd with etcd 3.4, so other systems get the programs of Debian 12.
need_peers() {
  need python3-etcd3
  if is_debian_12 || ! has_apt; then
    need etcd-server etcd-client
    return
  fi
  need debian-archive-keyring
  PYTHONPATH=tests python3 -B -c \
    'from lab.debian import unpacked; unpacked("etcd", "bookworm", ["etcd-server", "etcd-client"])'
  PATH=$PWD/build/lab/etcd-bookworm/usr/bin:$PATH
}

# run_ctest PRESET LABEL [OPTIONS]
run_ctest() {
  local preset=$1 label=$2; shift 2
  say "$label tests of $preset"
  # RocksDB, Abseil and protobuf come uninstrumented: what they put into a vector is unmarked.
  ASAN_OPTIONS=detect_container_overflow=0:${ASAN_OPTIONS:-} \
    ASAN_SYMBOLIZER_PATH=/usr/bin/llvm-symbolizer$clang_suffix \
    ctest --test-dir "build/$preset" -L "$label" --output-on-failure --no-tests=error \
    --output-log "build/$preset/ctest-$label.log" -j "$jobs" "$@"
}

need_fast_tests() { need zsh fish rsync restic openssh-client iproute2 nftables; }
test_fast() { need_fast_tests; build release --target fast_tests; run_ctest release fast; }
# They wait more than they compute.
test_servers() { need_peers; need_browser; need e2fsprogs xfsprogs python3-kazoo haproxy curl zstd restic openssh-client openssl iproute2 nftables iptables python3-dnspython; build release --target process_tests; run_ctest release process -j 3; }
test_versions() { need openssh-client iproute2 nftables iptables python3-dnspython; build release --target rsync_test restic_test net_process; python3 -B tests/versions.py build/release/bin "$@"; }
test_etcd() { need_peers; build release --target etcd_tests; run_ctest release etcd -j 2; }
test_rollback() { build release --target kvd kvctl; python3 -B tests/released/rollback_test.py build/release/bin; }
test_switches() { need_peers; build release --target kvd kvctl; python3 -B tests/follow/switches_test.py build/release/bin 50; }
test_process() { test_servers; test_etcd; }
test_outside() { need zstd make; build release --target outside_tests; run_ctest release outside "$@"; }
test_sim() { test_raft_bugs; run_sim --ci; run_sim --standby --ci; run_hosts_sim --ci; }
test_raft_bugs() { build release --target mutant_tests; run_ctest release mutant; }

# start_seeds STORE_OPTIONS OTHER_OPTIONS: the simulators use the processor time that the next parts
# leave. They also run seeds that derive from the commit, so that each commit tries new ones.
# await_seeds reports their result.
readonly seeds=build/seeds
start_seeds() {
  mkdir -p build
  rm -f $seeds.passed
  local commit store=build/release/bin/keelson_sim hosts=build/release/bin/keelson_hosts_sim
  commit=$(git rev-parse HEAD)
  local fresh="--first $((0x${commit:0:7} + 100000)) --seeds"
  # A job in the background would ignore Ctrl-C.
  env --default-signal=INT chrt --idle 0 sh -ec \
    "$store $1; $store $fresh 50; $store --standby $2; $hosts $2; $hosts $fresh 25; touch $seeds.passed" \
    >$seeds.log 2>&1 &
  seeds_job=$!
}
await_seeds() {
  say "waiting for the simulators ($seeds.log)"
  tail --pid="$seeds_job" -f /dev/null
  [ -f $seeds.passed ] || { grep -v '^ *[0-9]*  ' $seeds.log; return 1; }  # Without the counts of events.
  grep ^passed $seeds.log
}

test_asan() { need_fast_tests; build asan --target fast_tests kvd net_process; run_ctest asan fast; sanitized_server asan; }

# CI runs a whole kvd, the network process and the fuzz targets under ASan, and these suites, which
# cover the agent and the code that reads the network. The other suites cost more than CI has.
readonly quick_suites=(containers_test cluster_net_test cluster_net_relay_test protocols_test rpc_session_test tls_test)
readonly quick_asan=(kvd net_process fuzzers "${quick_suites[@]}")

test_quick_asan() {
  build asan --target "${quick_asan[@]}"
  run_ctest asan fast -R "^($(IFS='|'; echo "${quick_suites[*]}"))$"
  sanitized_server asan
}
test_tsan() { need_fast_tests; build tsan --target thread_tests kvd net_process; run_ctest tsan thread; sanitized_server tsan; }

# test_containers OPTIONS: in a shell of its own, because cmd_containers never returns.
test_containers() { (cmd_containers "$@"); }
test_machines() { (cmd_machines --checks); }

# Toolchains of other languages are not installed: what lacks its own is skipped, and says so.
test_clients() {
  need postgresql prometheus python3-venv busybox-static haproxy openssl \
    python3-etcd python3-openssl golang-github-docker-libkv-dev golang-etcd-server-dev
  ! is_debian_12 || need clickhouse-server python3-nose  # Debian 13 has neither.
  need_peers
  build release --target kvd kvctl kvd_next
  say 'clients of other languages'
  python3 tests/clients/clients_test.py "$@"
}

test_macos() { need python3-venv; build release --target kvctl; PYTHONPATH=tests python3 -B -u tests/building/macos.py --jobs "$jobs" "$@"; }

test_sources() {
  max_edited_sources=0
  need mmdebstrap debian-archive-keyring
  build release
  # The build includes zkbench if ZooKeeper's library is installed.
  PYTHONPATH=tests python3 -B -u tests/building/sources.py --jobs "$jobs" \
    --packages "${build_packages[*]} libzookeeper-st-dev" "$@"
}

test_readme() {
  need mmdebstrap debian-archive-keyring git python3
  PYTHONPATH=tests python3 -B -u tests/building/readme.py
}

# A whole server of $1: gRPC, the client's side, is not instrumented and comes from the release build.
sanitized_server() {
  build release --target client_wire_test kvctl_wire_test kill_test
  run_ctest "$1" process -j 1
}

# Each fuzz target for $1 seconds, some at a time.
test_fuzz() {
  local seconds=${1:-30}
  [[ $seconds =~ ^[1-9][0-9]*$ ]] || die "test --fuzz: '$seconds' is no number of seconds"
  build asan --target fuzzers
  say "fuzzing, $seconds s each"
  printf '%s\n' build/asan/bin/fuzz_* | xargs -P "$jobs" -I{} tests/fuzz/run.sh {} "$seconds"
}

run_sim() { build release --target keelson_sim; build/release/bin/keelson_sim "$@"; }
run_hosts_sim() {
  build release --target keelson_hosts_sim
  build/release/bin/keelson_hosts_sim "$@"
}

# All deliberate bugs in one build; each must be caught by the simulator $1.
run_mutants() {
  need_build
  [ -f build/mutants/build.ninja ] ||
    cmake --preset release -B build/mutants -DKEELSON_MUTANTS=ON >/dev/null
  say "building mutants"
  cmake --build build/mutants -j "$jobs" --target "$1"
  tests/sim/mutants.sh "build/mutants/bin/$1" "${@:2}"
}

cmd_sim() {
  case "${1:-}" in
    --mutants) run_mutants keelson_sim "${@:2}" ;;
    --hosts)
      shift
      if [ "${1:-}" = --mutants ]; then
        run_mutants keelson_hosts_sim "${@:2}"
        return
      fi
      run_hosts_sim "${@:---ci}" ;;
    --standby) shift; run_sim --standby "${@:---ci}" ;;
    *) run_sim "${@:---ci}" ;;
  esac
}

# causes_in FILE: the first reports of GoogleTest and the sanitizers, which precede CTest's summary.
causes_in() { grep -E -m 3 -A 8 ': Failure$|^SUMMARY: |\*\*\*(Timeout|Exception)' "$1" | cut -c -300 || true; }

# part NAME COMMAND...: one part of the whole test. A failed one does not keep the next from running.
# Its last lines are told once more at the end: logs of hours are often kept by their end alone.
summary=() endings=() failed=0
part() {
  local name=$1 begin=$SECONDS result=passed status said; shift
  said=$(mktemp)
  # A condition would turn `set -e` off inside the command.
  set +e
  if [ -t 1 ]; then
    (set -e; "$@")
    status=$?
  else
    (set -e; "$@") 2>&1 | tee "$said"
    status=${PIPESTATUS[0]}
  fi
  set -e
  if [ $status -ne 0 ]; then
    result=FAILED failed=1
    [ ! -s "$said" ] || endings+=("$(say "how '$name' ended" 2>&1; causes_in "$said"; tail -n 30 "$said")")
  fi
  rm -f "$said"
  summary+=("$(printf '%-28s %5d s  %s' "$name" $((SECONDS - begin)) "$result")")
}

test_build() {
  max_edited_sources=0  # As in CI: two sources of a batch may define the same name.
  need lld
  rm -f build/*/ctest-*.log
  part 'style' check_style
  part 'build release' build release --target fast_tests process_tests keelson_sim keelson_hosts_sim
}

# test_usual STORE_OPTIONS OTHER_OPTIONS: leaves the simulators running.
test_usual() {
  part 'fast tests' test_fast
  start_seeds "$@"
  part 'process tests' test_servers
}

test_quick_checks() { test_containers --brief --checks "$(IFS=,; echo "$*")"; }
test_quick_release() { test_release --dont-check-part documentation/manual,binaries/spelling,libraries/embedded; }

# CI always runs these parts. With a cold cache, they and the build fill its hour on two cores.
test_essentials() {
  test_usual '--seeds 200' '--seeds 25'
  part 'new code' check_new_code
  part 'reference' cmd_docs
  part 'against etcd' test_etcd
  part 'library from outside' test_outside -E fetch_content
  part 'containers' test_quick_checks "${essential_checks[@]}"
  part 'packages' test_quick_release
  part 'the rest of the seeds' await_seeds
}

# The deadline is in seconds since the start.
deadline=
readonly ci_deadline=3300
has_minutes() { [ -z "$deadline" ] || [ $((SECONDS + $1 * 60)) -le "$deadline" ]; }
leave_out() { summary+=("$(printf '%-28s %7s  %s' "$1" '' 'LEFT OUT for lack of time; ./dev test --all runs it')"); }

# optional_part MINUTES NAME COMMAND...: MINUTES is what the part can take.
# It is left out if it could end after the deadline.
optional_part() { if has_minutes "$1"; then part "${@:2}"; else leave_out "$2"; fi; }

# builds_within MINUTES PRESET [OPTIONS]: a build takes seconds or an hour, depending on the cache, so it
# gets a timeout instead of an estimate. A compiler's error is left for the part that follows to report.
builds_within() {
  [ -n "$deadline" ] || return 0
  has_minutes "$1" || return 1
  timeout "$1m" ./dev build "${@:2}" || [ $? -ne 124 ]
}

test_sanitizers() { test_quick_asan; test_fuzz 5; }
test_more_seeds() { run_sim --standby --first 26 --seeds 175; run_hosts_sim --first 26 --seeds 175; }

test_all() {
  test_essentials
  ! has_minutes 5 || need_sanitizers  # A timeout must not interrupt the installation.
  if builds_within 5 asan --target "${quick_asan[@]}"; then
    optional_part 8 'ASan and fuzz targets' test_sanitizers
  else
    leave_out 'ASan and fuzz targets'
  fi
  optional_part 15 'more containers' test_quick_checks "${ci_checks[@]}"
  optional_part 13 'more seeds' test_more_seeds
  if builds_within 8 release; then part 'build the rest' build release; else leave_out 'build the rest'; fi
  optional_part 2 'oldest rsync, newer nft' test_versions --quick
}

test_kubernetes() {
  [ "$(id -u)" -eq 0 ] || die 'the kubelet needs root: sudo ./dev test --kubernetes'
  need containerd runc tini iptables iproute2 util-linux openssl debian-archive-keyring
  cmd_image
  python3 -Bu tests/helm_chart.py build/release/bin "$(ls -t build/release/packages/*-image.tar | head -n 1)"
}

# fingerprint [PATHSPEC...]: a hash of the content of these files, whether it is committed or not.
fingerprint() {
  git ls-files -coz --exclude-standard -- "$@" | sort -zu | { xargs -0 sha256sum 2>/dev/null || true; } | sha256sum | cut -c -12
}

# A part that has passed counts until the product changes. One that has failed gets no second try
# until any file changes. The two labs keep the result of each check in the same way.
open_long_results() {
  KEELSON_PASSED=$PWD/build/long/passed-$(fingerprint ':!tests' ':!bench' ':!docs' ':!*.md' ':!dev' ':!scripts/dev')
  KEELSON_FAILED=$PWD/build/long/failed-$(fingerprint)
  export KEELSON_PASSED KEELSON_FAILED
  mkdir -p "$KEELSON_PASSED" "$KEELSON_FAILED"
  say "the results are kept in build/long; remove it to start from the beginning"
}

# long_part NAME COMMAND...
long_part() {
  if [ -f "$KEELSON_PASSED/$1" ]; then
    summary+=("$(cat "$KEELSON_PASSED/$1") earlier")
  elif [ -f "$KEELSON_FAILED/$1" ]; then
    summary+=("$(cat "$KEELSON_FAILED/$1") earlier")
    failed=1
  else
    part "$@"
    [ -z "$interrupted" ] || exit 130
    local directory=$KEELSON_FAILED
    [[ ${summary[-1]} != *passed ]] || directory=$KEELSON_PASSED
    echo "${summary[-1]}" >"$directory/$1"
  fi
}

test_all_seeds() {
  build release --target keelson_sim keelson_hosts_sim
  start_seeds --ci --ci
  await_seeds
}

# Everything that test_all leaves out, or runs only briefly.
test_long() {
  max_edited_sources=0
  need lld
  rm -f build/*/ctest-*.log
  open_long_results
  interrupted=
  trap 'interrupted=1' INT
  long_part 'all container checks' test_containers --checks
  long_part 'emulated machines' test_machines
  long_part 'all seeds' test_all_seeds
  long_part 'versions of programs' test_versions
  long_part 'Helm chart' test_kubernetes
  long_part 'upgrade and rollback' test_rollback
  long_part '50 switches' test_switches
  long_part 'packages and manual' cmd_package --test
  long_part 'library by FetchContent' test_outside -R fetch_content
  long_part 'clients of other languages' test_clients
  long_part 'deliberate bugs of Raft' test_raft_bugs
  long_part 'deliberate bugs of the store' run_mutants keelson_sim
  long_part 'deliberate bugs of hosts' run_mutants keelson_hosts_sim
  long_part 'all suites under ASan' test_asan
  long_part 'TSan' test_tsan
  long_part 'arm64' test_arm64
  long_part 'sources on other systems' test_sources
  long_part 'sources for macOS' test_macos
  long_part 'README on Debian 13' test_readme
  long_part 'fuzz targets' test_fuzz 30
}

summarize() {
  [ ${#endings[@]} -eq 0 ] || printf '%s\n' "${endings[@]}"
  say "$((SECONDS / 60)) min $((SECONDS % 60)) s"
  printf '  %s\n' "${summary[@]}"
  { cat build/*/ctest-*.log 2>/dev/null || true; } | awk '
    /^[0-9]+% tests passed, / { failed += $4; all += $NF }
    /\*\*\*Skipped/ { skipped += 1 }
    END { printf "%d tests passed, %d failed, %d skipped\n",
                 all - failed - skipped, failed, skipped }'
  return $failed
}

cmd_test() {
  export KEELSON_ABORT_ON_FAILED_CHECK=1  # Otherwise kvd would end only the connection.
  case "${1:-}" in
    --fast) test_fast ;;
    --process) test_process ;;
    --outside) test_outside ;;
    --versions) test_versions ;;
    --kubernetes) test_kubernetes ;;
    --sim) test_sim ;;
    --asan) test_asan ;;
    --tsan) test_tsan ;;
    --fuzz) test_fuzz "${2:-30}" ;;
    --clients) test_clients "${@:2}" ;;
    --sources) test_sources "${@:2}" ;;
    --macos) test_macos "${@:2}" ;;
    --readme) test_readme ;;
    --arm64) test_arm64 ;;
    --all) link_portably release; test_build; test_all; summarize ;;
    --ci) deadline=$ci_deadline; cmd_test --all ;;
    --long) link_portably release; test_long; summarize ;;
    "") test_build; test_usual '--seeds 200' '--seeds 50'; part 'the rest of the seeds' await_seeds; summarize ;;
    *) die "test: unknown option '$1' (see ./dev --help)" ;;
  esac
}
