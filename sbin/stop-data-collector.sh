#!/bin/sh
# Stops the collectors that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"

usage() {
  cat <<'HELP'
Usage: stop-data-collector.sh [--home DIR]

Stops the collectors that were started from a directory, and waits until they have ended. Their tasks lose nothing.

  --home DIR   the --home of start-data-collector.sh (default: the current directory)

Examples:
  sbin/stop-data-collector.sh --home /var/lib/ringtide
HELP
}

stop_programs data-collector collector 'packages/cli/src/collector/main[.]ts|dist/programs/collector[.]js' "$@"
