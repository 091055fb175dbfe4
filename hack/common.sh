# shellcheck shell=bash
# Code that the scripts of this folder share. Sourced, never run; changes to the root of the repository.
#
# `make run` sources it on a Mac too, so it keeps to bash 3.2 and to POSIX's programs (hack/test-scripts).

case $0 in /*) script=$0 ;; *) script=$PWD/$0 ;; esac # for usage, after the change of folder
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
# hack/deps puts Helm there if the host has none. It is added only once, because SwiftPM plans again when PATH changes.
case $PATH in *":$PWD/.venv/bin") ;; *) export PATH="$PATH:$PWD/.venv/bin" ;; esac

# shellcheck disable=SC2034  # for the sourcing script
first_build_minutes=15 # of the quick build on two cores: see docs/internals/testing.md

say() { printf '\n==> %s\n' "$*"; }
die() { printf '%s: error: %s\n' "$(basename "$0")" "$*" >&2; exit 1; }

# minutes SECONDS NAME: prints a row of a table of times.
minutes() { printf '%4d min %02d s  %s\n' $(($1 / 60)) $(($1 % 60)) "$2"; }

# Prints the comment at the head of the calling script: its manual.
usage() { awk 'NR == 1 { next } !/^#/ { exit } { sub(/^# ?/, ""); print }' "$script"; exit "${1:-0}"; }

# within SECONDS COMMAND...: fails if COMMAND does, or if it takes longer. A Mac has no timeout(1).
within() {
  local deadline=$((SECONDS + $1)) process; shift
  "$@" &
  process=$!
  while kill -0 "$process" 2>/dev/null; do
    [ $SECONDS -lt $deadline ] || kill -KILL "$process" 2>/dev/null || true
    sleep 0.05
  done
  wait "$process"
}

# A client without an engine behind it is common: ask the engine. One that is starting may not answer at all.
engine_answers() { command -v "$1" >/dev/null && within "${ENGINE_SECONDS:-20}" "$1" info >/dev/null 2>&1; }

# The first container engine that answers, or none.
container_engine() {
  local engine
  for engine in docker podman buildah; do
    if engine_answers "$engine"; then echo "$engine"; return; fi
  done
  echo none
}

# The tag of the images that the charts install unless they are told another.
chart_version() { sed -n 's/^appVersion: "\{0,1\}\([^"]*\).*/\1/p' charts/proglog-operator/Chart.yaml; }

# The commit of this checkout, with a suffix if tracked files differ from it. It is empty outside git.
current_commit() { [ ! -e .git ] || git describe --always --abbrev=8 --dirty=-modified --exclude '*' 2>/dev/null || true; }

# Writes the commit that the programs print. An unchanged file is left alone, because they would be linked again.
record_commit() {
  local file=Sources/Support/CBuildCommit/commit.h commit line
  commit=$(current_commit)
  line="#define PROGLOG_COMMIT \"$commit\""
  if [ -n "$commit" ] && [ "$line" != "$(cat $file 2>/dev/null)" ]; then echo "$line" >$file; fi
}
