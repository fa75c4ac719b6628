# Shared functions of the scripts and the `ringtide` command: they find Node.js, set its environment, and start
# scripts/launcher.ts, which does the rest. scripts/distribution/launchers.ts has the equivalent for Windows.
# A script that sources this file must be in a direct subdirectory of the installation.
RINGTIDE_HOME="$(dirname "$(dirname "$(readlink -f "$0")")")"
RINGTIDE_NODE_MAJOR=24
# fsync, LevelDB and DNS share libuv's threads. With 16, a hanging disk does not block the other users of the pool.
export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-16}"

# Prints a message that may contain file names, with control characters masked so that the terminal cannot interpret
# them. Avoids echo, which expands backslash escapes in some shells.
say() {
  printf '%s\n' "$*" | tr '\001-\011\013-\037\177' '?'
}

# True in a checkout, which has the sources. The installed package has bundled programs instead.
is_project() {
  [ -d "$RINGTIDE_HOME/packages" ]
}

# Prints the major version of a Node, or nothing when that Node does not run on this system.
node_major() {
  "$1" --version 2>/dev/null | sed -n 's/^v\([0-9]*\)\..*/\1/p'
}

# find_node MAJOR [FILE...]: prints the first Node of that major version or newer, trying the files and then the PATH.
# If there is none, lists the candidates and fails.
find_node() (
  wanted="$1"
  shift
  # Search the whole PATH: npm puts the project's own Node first, which may not run here.
  set -f
  IFS=:
  for directory in $PATH; do set -- "$@" "${directory:-.}/node"; done
  tried=""
  for node in "$@"; do
    [ -f "$node" ] && [ -x "$node" ] || continue
    case "$tried" in *"$node: "*) continue ;; esac
    major="$(node_major "$node" || true)"
    if [ "${major:-0}" -ge "$wanted" ]; then
      printf '%s\n' "$node"
      return
    fi
    tried="$tried
  $node: $([ -n "$major" ] && echo "is version $major" || echo "does not run on this system")"
  done
  say "Node.js $wanted or newer must be on the PATH (https://nodejs.org). ${tried:+Tried:}${tried:-None was found.}" >&2
  return 1
)

# Prints the Node that runs the programs: the one that npm installed if it works here, or else the system's.
# npm has no Node for some systems, and installs the glibc build even where the libc is another.
ringtide_node() (
  set --
  directory="$RINGTIDE_HOME"
  while [ -n "$directory" ]; do
    set -- "$@" "$directory/node_modules/.bin/node" "$directory"/node_modules/node-linux-*/bin/node
    directory="${directory%/*}"
  done
  find_node "$RINGTIDE_NODE_MAJOR" "$@"
)

print_version() {
  sed -n 's/^  "version": "\(.*\)",$/\1/p' "$RINGTIDE_HOME/package.json"
}

# Enables the compile cache, which halves the startup time. Programs also work if the cache is not writable.
keep_compiled() {
  cache="${XDG_CACHE_HOME:-${HOME:+$HOME/.cache}}"
  if is_project; then
    cache="$RINGTIDE_HOME/node_modules/.cache/compiled"
  elif [ -n "$cache" ]; then
    cache="$cache/ringtide"
  fi
  [ -z "$cache" ] || export NODE_COMPILE_CACHE="${NODE_COMPILE_CACHE:-$cache}"
}

# cgroup_files CONTROLLER FILE: prints that file of this shell's cgroup and of its ancestors, whose limits apply too.
# The controller is empty for cgroup v2.
cgroup_files() (
  group="$(sed -nE "s/^[0-9]+:([^:]*,)?$1(,[^:]*)?://p" "/proc/$$/cgroup" 2>/dev/null || true)"
  while :; do
    cat "/sys/fs/cgroup/$1$group/$2" 2>/dev/null || true
    case "$group" in /?*) group="${group%/*}" ;; *) break ;; esac
  done
)

# True if the machine, container or service has at most 1 GiB of memory. Only Linux has these files.
is_small_machine() (
  kib="$(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo 2>/dev/null || true)"
  limits="$(
    cgroup_files "" memory.max
    cgroup_files "" memory.high
    cgroup_files memory memory.limit_in_bytes
    cgroup_files memory memory.stat | sed -n 's/^hierarchical_memory_limit //p'
  )"
  for bytes in ${kib:+$((kib * 1024))} $limits; do
    [ "$bytes" = max ] || [ "$bytes" -gt 1073741824 ] || return 0
  done
  return 1
)

# limit_memory COMMAND: the settings that a program cannot change once it runs. The caller's own settings take precedence.
# By default, glibc keeps freed memory in up to 8 arenas per core, and V8 lets its young generation grow larger.
# Also sets small_machine.
limit_memory() {
  export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
  export NODE_OPTIONS="--max-semi-space-size=16${NODE_OPTIONS:+ $NODE_OPTIONS}"
  # Without a fixed threshold, glibc keeps the memory of the highest peak. With one, a node writes more slowly.
  small_machine="$(! is_small_machine || echo yes)"
  if [ "$1" = synctool ] || [ -n "$small_machine" ]; then export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_:-131072}"; fi
}

# start_of PID: prints the start time of a process, in the format of the run files.
start_of() {
  if [ -e /proc/self/stat ]; then
    # The 22nd field. It is the 20th after the program's name, which is in parentheses and may contain spaces.
    sed 's/.*) //' "/proc/$1/stat" | cut -d ' ' -f 20
  else
    LC_ALL=C TZ=UTC ps -p "$1" -o lstart= | sed 's/^ *//; s/ *$//'
  fi
}

# is_program PATTERN PID START: true if the process runs that program and was started at that time. The pid may have
# been reused, even by another instance of the same program.
is_program() {
  [ -n "$3" ] && [ "$(start_of "$2")" = "$3" ] || return 1
  if [ -e /proc/self/cmdline ]; then
    tr '\0' ' ' 2>/dev/null <"/proc/$2/cmdline" | grep -qE "$1"
  else
    ps -p "$2" -o args= | grep -qE "$1"
  fi
}

# stop_programs KIND NAME PROGRAM SOURCE DIR: stops the programs that were started from a directory, as listed in its
# run/KIND-*.json files. Their command line has the path of the bundle PROGRAM, or of the sources in packages/SOURCE.
stop_programs() {
  kind="$1"
  name="$2"
  pattern="dist/programs/$3[.]js|packages/$4/main[.]ts"
  home="$5"
  stopped=0
  for file in "$home/run/$kind"-*.json; do
    [ -e "$file" ] || continue
    pid="$(sed -n 's/.*"pid":\([0-9]*\).*/\1/p' "$file")"
    start="$(sed -n 's/.*"processStart":"\([^"]*\)".*/\1/p' "$file")"
    if [ -n "$pid" ] && is_program "$pattern" "$pid" "$start" 2>/dev/null; then
      kill -TERM "$pid"
      for _ in $(seq 1 300); do
        is_program "$pattern" "$pid" "$start" 2>/dev/null || break
        sleep 0.1
      done
      if is_program "$pattern" "$pid" "$start" 2>/dev/null; then
        echo "$name $pid did not stop within 30 s" >&2
        exit 1
      fi
      echo "stopped $name $pid"
      stopped=$((stopped + 1))
    fi
    rm -f "$file"
  done
  # Scripts compare this text exactly. Do not reword it.
  [ "$stopped" -gt 0 ] || say "no $name of $home runs"
}

# try_stop COMMAND DIR: runs a stop command and exits, or returns for any other command. Stopping needs neither Node.js
# nor node_modules, so that it works after a failed `npm ci`. Windows uses packages/cli/src/stop instead.
try_stop() {
  case "$1" in
    stop) stop_programs node node node server/src "$2" ;;
    stop-sync) stop_programs sync-client "sync client" sync cli/src/sync-client "$2" ;;
    stop-collector) stop_programs data-collector collector collector cli/src/collector "$2" ;;
    stop-synctool) stop_programs synctool SyncTool synctool cli/src/synctool "$2" ;;
    *) return 0 ;;
  esac
  exit
}

# Prints a checksum of all that the bundles of a checkout are made of. Dates would miss a file that was copied with its
# old date, and every edit after the clock was set back.
checksum_of_sources() (
  cd "$RINGTIDE_HOME" || return
  find packages/*/src packages/*/package.json packages/console/static scripts/distribution scripts/programs.json \
    scripts/launcher.ts package.json node_modules/.package-lock.json -type f -exec cksum {} + 2>&1 | cksum
)

# update_bundles NODE [retry]: in a checkout, bundles the programs and the web console if a source has changed. False if
# the bundles are still outdated. The programs then run from their sources, which only makes them start more slowly.
# Without `retry`, a build that has failed is not repeated until a source changes.
update_bundles() {
  stamp="$RINGTIDE_HOME/.tsbuild/dist/sources.cksum"
  sources="$(checksum_of_sources)"
  case "$(cat "$stamp" 2>/dev/null)" in
    "$sources") [ ! -d "${stamp%/*}/programs" ] || return 0 ;;
    "$sources failed") [ -n "${2:-}" ] || return 1 ;;
  esac
  { mkdir -p "${stamp%/*}" && [ -w "${stamp%/*}" ] && rm -f "$stamp"; } 2>/dev/null || return 1
  if ! "$1" --disable-warning=ExperimentalWarning "$RINGTIDE_HOME/scripts/bundle-checkout.ts" </dev/null >&2; then
    say "warning: cannot bundle $RINGTIDE_HOME (see above). Its programs run from the sources, and the web console may be outdated or missing" >&2
    printf '%s failed\n' "$sources" >"$stamp"
    return 1
  fi
  # After an edit during the build, this one may have overwritten the files of a later build.
  [ "$(checksum_of_sources)" = "$sources" ] || { rm -f "$stamp"; return 1; }
  printf '%s\n' "$sources" >"$stamp"
}

# run_command [COMMAND [FLAG...]]: replaces this shell with a command of scripts/programs.json.
run_command() {
  command="${1:-}"
  # These work before `npm ci`, and without Node.js.
  case "$command" in -v | --version | version) print_version; exit ;; esac
  case "${2:-}" in
    --home) [ -z "${3:-}" ] || try_stop "$command" "$3" ;;
    "") try_stop "$command" . ;;
  esac
  programs="$RINGTIDE_HOME/dist/programs"
  launcher="$programs/ringtide.js"
  if is_project; then
    programs="$RINGTIDE_HOME/.tsbuild/dist/programs"
    launcher="$RINGTIDE_HOME/scripts/launcher.ts"
    if [ ! -e "$RINGTIDE_HOME/node_modules/.package-lock.json" ]; then
      [ "${2:-}" != --version ] || { print_version; exit; }
      say "Ringtide is not installed yet: run 'npm ci' in $RINGTIDE_HOME" >&2
      exit 1
    fi
  elif [ ! -e "$launcher" ]; then
    echo "Ringtide was not built, because npm installed it from Git with scripts disabled. Install it with --ignore-scripts=false, or from a tarball." >&2
    exit 1
  fi
  node="$(ringtide_node)"
  keep_compiled
  case "$command" in start | add | local | quickstart) starts_nodes=yes ;; *) starts_nodes="" ;; esac
  if [ -n "$starts_nodes" ] || [ "$command" = synctool ]; then limit_memory "$command"; fi
  if is_project && update_bundles "$node" "$starts_nodes"; then
    [ -n "${RINGTIDE_RUN_SOURCES:-}" ] || launcher="$programs/ringtide.js"
  fi
  set -- "$launcher" "$@"
  # The stop commands of all releases recognize a process by its program's path in the command line. --conditions only
  # puts it there: no package has such a condition.
  case "$command" in
    start | add) set -- "--conditions=$programs/node.js" "$@" ;;
    sync | collector | synctool) set -- "--conditions=$programs/$command.js" "$@" ;;
  esac
  # V8 discards the compiled code of a process that has been idle for 100 s, which doubles the cost of the next queries.
  [ -z "$starts_nodes" ] || [ -n "$small_machine" ] || set -- --no-memory-reducer "$@"
  # No program uses asynchronous contexts or hooks, and their upkeep adds to every event of a node.
  [ -z "$starts_nodes" ] || set -- --no-async-context-frame --no-force-async-hooks-checks "$@"
  exec "$node" --disable-warning=ExperimentalWarning "$@"
}
