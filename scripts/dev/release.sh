# shellcheck shell=bash
# Part of ./dev: portable programs, their packages, the container image, and arm64.

readonly sysroot=build/sysroot-arm64 release_libraries=(libacl1-dev liblzma-dev)

# The sysroot has the libraries of the native build. gRPC's CMake package also asks for its plugins.
need_arm64() {
  need_build g++-aarch64-linux-gnu qemu-user
  need_portable
  [ ! -d $sysroot ] || return 0
  local package libraries=(protobuf-compiler-grpc "${release_libraries[@]}")
  for package in "${build_packages[@]}"; do
    [[ $package != *-dev ]] || libraries+=("$package")
  done
  say "unpacking Debian's arm64 libraries in $sysroot"
  python3 -B deploy/package/sysroot.py $sysroot "${libraries[@]}"
}

need_portable() { need_build lld make dpkg-dev debian-archive-keyring "${release_libraries[@]}"; }

# link_portably PRESET: from now on, that build directory links the programs as a release does.
link_portably() {
  has_apt || die "portable programs are built from Debian's libraries; use Debian 12, or a container of it"
  local glibc=2.34
  if ! is_debian_12; then
    glibc=$(getconf GNU_LIBC_VERSION | cut -d' ' -f2)
    say "programs that are built here need glibc $glibc; those built on Debian 12 need only 2.34"
  fi
  if [ "$1" = arm64 ]; then need_arm64; else need_portable; fi
  configure "$1"
  # This also updates the version, which counts the commits.
  cmake "build/$1" -DKEELSON_PORTABLE=ON "-DKEELSON_GLIBC=$glibc" >/dev/null
}

# build_portable PRESET [TARGET...]
build_portable() {
  link_portably "$1"
  build "$1" --target kvd kvagent kvctl "${@:2}"
  python3 -B deploy/package/symbols.py "build/$1"
  python3 -B deploy/package/notices.py "build/$1"
}

# make_packages PRESET [FORMAT...]: the manual pages always come from the native programs.
make_packages() {
  local directory=build/$1
  need file rpm zstd
  build_portable "$1" keelson_archive
  [ "$1" = release ] || build release --target kvd kvagent kvctl
  python3 -B deploy/package/documents.py "$directory" build/release/bin
  rm -rf "$directory/packages"
  (cd "$directory" && cpack --config CPackConfig.cmake >packages.log) ||
    { tail -20 "$directory/packages.log"; return 1; }
  python3 -B deploy/package/portable.py "$directory" tarball rpm "${@:2}"
  ls -sh "$directory/packages"
}

# lint_packages [OPTIONS]: the project has no mail address yet, and embeds its libraries on purpose.
lint_packages() {
  need lintian
  lintian --fail-on error --suppress-tags bogus-mail-host,embedded-library "$@" build/release/packages/*.deb
}

cmd_package() {
  if [ "${1:-}" = --test ]; then
    test_packages "${@:2}"
    return
  fi
  local option preset=release formats=()
  for option in "$@"; do
    case $option in
      --arm64) preset=arm64 ;;
      --for-distribution) formats=(relink) ;;
      *) die "package: unknown option '$option' (see ./dev --help)" ;;
    esac
  done
  make_packages $preset "${formats[@]}"
}

cmd_image() {
  local preset=release
  case "$*" in
    "") ;;
    --arm64) preset=arm64 ;;
    *) die "image: unknown option '$*' (see ./dev --help)" ;;
  esac
  build_portable $preset
  python3 -B deploy/package/portable.py build/$preset image
}

# test_release [LINTIAN OPTIONS]
test_release() {
  need libarchive-tools openssl iproute2
  make_packages release
  python3 -B deploy/package/portable.py build/release image
  lint_packages "$@"
  python3 -B tests/package/release_test.py build/release
}

test_packages() {
  [ "$(id -u)" -eq 0 ] || die 'package --test: needs root, for its machines: sudo ./dev package --test'
  need debootstrap systemd-container procps
  test_release
  python3 -B deploy/package/portable.py build/release relink
  python3 -B tests/package/bare_system_test.py build/release
  need_linters
  build/lint/bin/kubernetes-validate --strict deploy/examples/kubernetes.yaml
  python3 -u tests/package/debian_test.py build/release "$@"
}

# QEMU's user mode runs vfork as fork, so posix_spawn cannot report a missing program. It has no
# netlink for netfilter, and a test cannot execute itself again. And it can need more than the 400 ms
# that the last test gives its first call.
not_emulated=(SubprocessTest.AMissingProgramIsNotFound ProgramTest.ItsExitStatusIsThatOfAShell
  'ConntrackTest.*' 'CallCheckDeathTest.*' KvctlErrorsTest.EachIsToldWithTheNextStep)

test_arm64() {
  need_fast_tests
  make_packages arm64
  python3 -B tests/package/mixed_architectures_test.py build/release/bin \
    qemu-aarch64 -L $sysroot build/arm64/bin/kvd
  build arm64 --target fast_tests
  say "the emulator cannot run: ${not_emulated[*]}"
  GTEST_FILTER=-$(IFS=:; echo "${not_emulated[*]}") run_ctest arm64 fast
}
