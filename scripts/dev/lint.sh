# shellcheck shell=bash
# Part of ./dev: the formatter, the linters and the reference of the library.

# All headers that the build writes: clang-tidy reads them, too.
build_generated() { build release --target keelson_proto keelson_proto_grpc keelson_commit; }

# Doxygen's warnings are errors: a comment that refers to what is not there, say.
cmd_docs() {
  need doxygen
  mkdir -p build
  rm -rf build/docs
  doxygen client/keelson/docs/Doxyfile
  say 'build/docs/html/index.html'
}

# Each version formats differently, so a system without version 14 gets it from PyPI.
need_formatter() {
  formatter=clang-format-14
  ! is_debian_12 || need $formatter
  ! command -v $formatter >/dev/null || return 0
  formatter=build/format/bin/clang-format
  [ ! -x $formatter ] || return 0
  need python3-venv
  python3 -m venv build/format
  build/format/bin/pip -q install clang-format==14.0.6
}

cmd_format() {
  need git
  need_formatter
  local how
  case "${1:-}" in
    "") how=(-i) ;;
    --check) how=(--dry-run --Werror) ;;
    *) die "format: unknown option '$1' (see ./dev --help)" ;;
  esac
  # What git knows of and is gone from the folder is left out.
  git ls-files -co --exclude-standard '*.cc' '*.h' | while read -r file; do
    [ ! -f "$file" ] || echo "$file"
  done | xargs -r -P "$jobs" -n 200 "$formatter" "${how[@]}"
}

check_style() {
  need python3 git
  cmd_format --check
  python3 tests/tidy/tidy.py
}

need_linters() {
  need python3-venv
  [ ! -x build/lint/bin/deno ] || return 0
  python3 -m venv build/lint
  build/lint/bin/pip -q install ruff mypy kubernetes-validate 'deno==2.9.*'
}

# The linters on what is new: lines of C++, and files of Python and JavaScript. Older code is left alone.
check_new_code() {
  need clang-tidy-22 libclang-rt-22-dev git libzookeeper-st-dev
  build_generated
  need_linters
  DENO_NO_UPDATE_CHECK=1 build/lint/bin/deno lint kvctl/ui/pages
  python3 tests/tidy/new_code.py --tools build/lint/bin --build build/release --jobs "$jobs" "$@"
}

# Headers are seen through the files that include them.
cmd_tidy() {
  local files=("$@")
  check_style
  [ $# -gt 0 ] || mapfile -t files < <(git diff --name-only --diff-filter=d HEAD -- '*.cc'
                                       git ls-files -o --exclude-standard -- '*.cc')
  [ ${#files[@]} -gt 0 ] || { say 'no source differs from HEAD'; return; }
  need clang-tidy-22
  build_generated
  say "clang-tidy on ${files[*]}"
  clang-tidy-22 -p build/release --quiet --extra-arg=-Wno-unknown-warning-option \
    --extra-arg=-Wno-unused-command-line-argument --extra-arg=-fexceptions --extra-arg="-I$PWD" "${files[@]}"
}
