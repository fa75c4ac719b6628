#!/bin/sh
# Builds dist/ with the project's own Node.js, which npm 10 may omit from the PATH of its scripts.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"
node="$(ringtide_node)"
exec "$node" "$RINGTIDE_HOME/scripts/distribution/build.ts"
