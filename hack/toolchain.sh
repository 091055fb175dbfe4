# shellcheck shell=bash
# The check of the toolchain, and ways to save compile time that do not change the compiled code. Sourced, never run.

# Fails unless `swift` is the release in .swift-version, at any patch level. Warnings are errors here, so another
# release would probably fail too, but only after minutes.
require_swift() {
  local wanted found words advice
  wanted=$(cut -d. -f1,2 .swift-version)
  advice="Install Swift $wanted (https://swift.org/install). With swiftly, run 'swiftly install $wanted'."
  command -v swift >/dev/null || die "swift is not on PATH.
$advice"
  words=$(swift --version 2>&1) || true
  [[ $words =~ Swift\ version\ ([0-9]+\.[0-9]+) ]] || die "'swift --version' names no version: $words
$advice"
  found=${BASH_REMATCH[1]}
  [ "$found" = "$wanted" ] || die "$(command -v swift) is Swift $found, but .swift-version asks for $wanted.
$advice
To try $found all the same, write it into .swift-version."
}

# toolchain_program NAME: prints the path of the toolchain's own program. PATH may have another, or only a launcher.
toolchain_program() { echo "$(swiftc -print-target-info | sed -n 's/.*"runtimeResourcePath": "\(.*\)\/lib\/swift".*/\1/p')/bin/$1"; }

# precompile_headers FILE OPTIMISATION: adds a precompiled header to the caller's array `flags`.
#
# Two libraries each bring a copy of BoringSSL, whose 529 files of C++ would all parse the same standard headers.
precompile_headers() {
  local header=$PWD/$1 optimisation=$2 compiler
  # The header suits only the toolchain's own clang, with the options that SwiftPM gives it on Linux.
  [ -z "${CC:-}" ] && [ "$(uname)" = Linux ] || return 0
  compiler=$(toolchain_program clang)
  [ -x "$compiler" ] || return 0
  # clang refuses it after an upgrade of the toolchain or of the system's headers.
  if ! "$compiler" -verify-pch "$optimisation" "$header" 2>/dev/null; then
    mkdir -p "${header%/*}"
    "$compiler" -std=c++17 -fblocks -fPIC -fpch-instantiate-templates "$optimisation" -x c++-header hack/precompiled.h -o "$header"
  fi
  flags+=(-Xcxx -include-pch -Xcxx "$header")
}

# with_quick_allocator COMMAND...: runs a build.
#
# The compiler makes many small allocations. With mimalloc and huge pages it takes less time than with glibc's
# allocator. LD_PRELOAD= in the environment turns this off.
with_quick_allocator() {
  local library=libmimalloc.so.2
  # The loader complains if the library is missing.
  if [ -z "${LD_PRELOAD+set}" ] && [ -z "$(LD_PRELOAD=$library env true 2>&1)" ]; then
    LD_PRELOAD=$library MIMALLOC_LARGE_OS_PAGES=1 "$@"
  else
    "$@"
  fi
}

# Prints the memory of this machine or its container, in KiB, or nothing if it is not known.
memory_kibibytes() {
  local file bytes
  {
    awk '$1 == "MemTotal:" { print $2 }' /proc/meminfo || true
    for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
      if read -r bytes <$file && [ "$bytes" != max ]; then echo $((bytes / 1024)); fi
    done
  } 2>/dev/null | sort -n | head -n1
}

# build_jobs PROCESSORS KIBIBYTES: prints SwiftPM's option if the memory allows fewer jobs than there are processors.
#
# Docker Desktop gives its machine all processors and half of the memory. The largest module takes 1.4 GiB to optimise.
build_jobs() {
  local kibibytes_per_job=$((1536 * 1024)) jobs
  [ -n "${2:-}" ] || return 0
  jobs=$(($2 / kibibytes_per_job))
  if [ $jobs -lt "$1" ]; then echo "--jobs=$((jobs > 0 ? jobs : 1))"; fi
}

# swift_build ARGUMENT...: runs `swift build`.
swift_build() {
  # SwiftPM evaluates all manifests again when any variable changes, such as those that make and these scripts set.
  local name jobs options=()
  jobs=$(build_jobs "$(getconf _NPROCESSORS_ONLN)" "$(memory_kibibytes)")
  for name in BASE BYTES DEPENDENTS FILTER LC_CTYPE MAKEFLAGS MAKELEVEL MAKEOVERRIDES MAKE_TERMERR MAKE_TERMOUT MFLAGS MINUTES \
    NO_COLOR OLDPWD PARTS PROGLOG_PROGRAMS SHLVL STAGES STRICT_SKIPS; do
    options+=(-u "$name")
  done
  # The default build system of Swift 6.4 makes no single test program, and cannot link Foundation statically.
  with_quick_allocator env "${options[@]}" swift build --build-system native ${jobs:+"$jobs"} "$@"
}
