#!/bin/sh
# Installs missing packages with npm, and runs a three-node demo cluster with real data; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"

# --help and --version install nothing.
for argument in "$@"; do
  if [ "$argument" = --version ]; then
    print_version
    exit
  fi
  if [ "$argument" = --help ] || [ "$argument" = -h ]; then
    cat <<'HELP'
Usage: quickstart.sh [--dir DIR] [--stop]

Start a three-node demo cluster with real data on this machine. Takes about a minute, and is safe to run again.
Missing packages are installed with npm.

Options:
  --dir DIR   cluster directory (default: .quickstart in the checkout)
  --stop      stop the demo cluster and remove its data

Examples:
  sbin/quickstart.sh
  sbin/quickstart.sh --dir /var/tmp/ringtide
  sbin/quickstart.sh --stop
HELP
    exit 0
  fi
done

# npm writes this file last. If it is missing or older than the lock file, the installed packages are outdated.
installed="$RINGTIDE_HOME/node_modules/.package-lock.json"
if [ ! -e "$installed" ] || [ "$RINGTIDE_HOME/package-lock.json" -nt "$installed" ]; then
  find_node 20 >/dev/null
  if ! command -v npm >/dev/null; then
    echo "npm is needed to install Ringtide: it comes with Node.js, https://nodejs.org" >&2
    exit 1
  fi
  echo "installing the packages that Ringtide needs (npm ci) ..."
  if ! (cd "$RINGTIDE_HOME" && npm ci --no-progress --no-audit --no-fund); then
    say "npm ci failed (see above). Check that the npm registry is reachable and that $RINGTIDE_HOME is writable." >&2
    exit 1
  fi
fi

run_command quickstart "$@"
