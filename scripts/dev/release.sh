# shellcheck shell=bash
# Part of ./dev: packages and the container image.

cmd_package() {
  [[ ${1:---test} = --test ]] || die "package: unknown option '$1' (see ./dev --help)"
  need_build
  need dpkg-dev fakeroot lintian patchelf file
  configure release
  cmake build/release >/dev/null  # The version counts the commits.
  build release --target kvd kvagent kvctl keelson_archive
  python3 deploy/package/documents.py build/release
  rm -rf build/release/packages
  (cd build/release && cpack --config CPackConfig.cmake >packages.log) || { tail -20 build/release/packages.log; return 1; }
  # The project has no address for mail yet.
  lintian --fail-on error --suppress-tags bogus-mail-host build/release/packages/*.deb
  python3 deploy/package/portable.py build/release
  ls -sh build/release/packages
  [ $# -eq 0 ] || test_packages "${@:2}"
}

test_packages() {
  [ "$(id -u)" -eq 0 ] || die 'package --test: needs root, for its machines: sudo ./dev package --test'
  need debootstrap systemd-container procps iproute2
  need_linters
  build/lint/bin/kubernetes-validate --strict deploy/examples/kubernetes.yaml
  python3 -u tests/package/debian_test.py build/release "$@"
}

cmd_image() {
  need_build
  need patchelf
  build release --target kvd kvctl
  python3 deploy/package/portable.py build/release --image
}
