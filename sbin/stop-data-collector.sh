#!/bin/sh
# Stops the collectors that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"

usage() {
  cat <<'HELP'
Usage: stop-data-collector.sh [--home DIR]

Stop the collectors that were started from a directory, and wait until they have exited. Export tasks lose no data.

Options:
  --home DIR   the --home of start-data-collector.sh, or else the directory it was started in (default: the current directory)

Examples:
  sbin/stop-data-collector.sh --home /var/lib/ringtide
HELP
}

stop_programs data-collector collector 'packages/cli/src/collector/main[.]ts|dist/programs/collector[.]js' "$@"
