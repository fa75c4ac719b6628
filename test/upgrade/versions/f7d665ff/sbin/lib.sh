# Shared functions of the scripts and the `ringtide` command: they locate Ringtide and its Node, and run its programs.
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

# True if the machine, container or service has at most 1 GiB of memory. Only Linux has these files.
is_small_machine() (
  kib="$(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo 2>/dev/null || true)"
  group="$(sed -n 's/^0:://p' "/proc/$$/cgroup" 2>/dev/null || true)"
  limits="$(cat "/sys/fs/cgroup$group/memory.max" /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null || true)"
  for bytes in ${kib:+$((kib * 1024))} $limits; do
    [ "$bytes" = max ] || [ "$bytes" -gt 1073741824 ] || return 0
  done
  return 1
)

# limit_memory NAME: the settings that a program cannot change once it runs. The caller's own settings take precedence.
# By default, glibc keeps freed memory in up to 8 arenas per core, and V8 lets its young generation grow larger.
limit_memory() {
  export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
  export NODE_OPTIONS="--max-semi-space-size=16${NODE_OPTIONS:+ $NODE_OPTIONS}"
  # Without a fixed threshold, glibc keeps the memory of the highest peak. With one, a node writes more slowly.
  if [ "$1" = synctool ] || is_small_machine; then export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_:-131072}"; fi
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

# stop_programs KIND NAME PATTERN [--home DIR]: stops the programs that were started from a directory, as listed in its
# run/KIND-*.json files. PATTERN matches the program's path, in a checkout or in the installed package.
stop_programs() {
  kind="$1"
  name="$2"
  pattern="$3"
  shift 3
  home="."
  case "${1:-}" in
    "") ;;
    --home)
      [ -n "${2:-}" ] || { echo "--home needs a directory" >&2; exit 1; }
      home="$2"
      ;;
    --help | -h) usage; exit 0 ;;
    --version) print_version; exit 0 ;;
    *) usage >&2; exit 1 ;;
  esac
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

# build_console NODE [FLAG...]: in a checkout, bundles the web console if its sources are newer than the bundle.
# A node works without the console, so a failure is only a warning.
build_console() {
  case " $* " in *" --help "* | *" -h "* | *" --stop "* | *" stop "* | *" kill "*) return 0 ;; esac
  [ -d "$RINGTIDE_HOME/packages/console" ] || return 0
  bundle="$RINGTIDE_HOME/.tsbuild/dist/console/index.html"
  if [ -e "$bundle" ]; then
    newer="$(cd "$RINGTIDE_HOME" && find packages/console/src packages/console/static scripts/distribution \
      node_modules/.package-lock.json -newer "$bundle" 2>&1 | head -n 1)"
    [ -n "$newer" ] || return 0
  fi
  "$1" --disable-warning=ExperimentalWarning "$RINGTIDE_HOME/scripts/build-console.ts" >&2 ||
    say "warning: cannot build the web console (see above), so it is outdated or missing. Run 'npm run build:console' in $RINGTIDE_HOME" >&2
}

# run_program NAME [FLAG...]: replaces this shell with the program. The names are those of scripts/programs.json.
run_program() {
  name="$1"
  program="$RINGTIDE_HOME/dist/programs/$1.js"
  if is_project; then
    case "$1" in
      node) program="$RINGTIDE_HOME/packages/server/src/main.ts" ;;
      sql) program="$RINGTIDE_HOME/packages/cli/src/shell/main.ts" ;;
      nodetool) program="$RINGTIDE_HOME/packages/nodetool/src/main.ts" ;;
      local) program="$RINGTIDE_HOME/packages/cli/src/local-cluster/main.ts" ;;
      remove) program="$RINGTIDE_HOME/packages/cli/src/remove-node/main.ts" ;;
      sync) program="$RINGTIDE_HOME/packages/cli/src/sync-client/main.ts" ;;
      export) program="$RINGTIDE_HOME/packages/nodetool/src/export-helper/main.ts" ;;
      *) program="$RINGTIDE_HOME/packages/cli/src/$1/main.ts" ;;
    esac
  fi
  shift
  if [ "$*" = --version ]; then
    print_version
    exit
  fi
  if is_project && [ ! -e "$RINGTIDE_HOME/node_modules/.package-lock.json" ]; then
    say "Ringtide is not installed yet: run 'npm ci' in $RINGTIDE_HOME" >&2
    exit 1
  fi
  if [ ! -e "$program" ]; then
    echo "Ringtide was not built, because npm installed it from Git with scripts disabled. Install it with --ignore-scripts=false, or from a tarball." >&2
    exit 1
  fi
  node="$(ringtide_node)"
  keep_compiled
  case "$name" in node | local | quickstart | synctool) limit_memory "$name" ;; esac
  case "$name" in node | local | quickstart) build_console "$node" "$@" ;; esac
  exec "$node" --disable-warning=ExperimentalWarning "$program" "$@"
}
