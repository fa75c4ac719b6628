# Starts this pod's node. If the volume already belongs to a member, all three commands simply start that member.
set -eu
. "$SETTINGS/configure.sh"
case "$role" in
  seed) exec ringtide start ;;
  added) exec ringtide add ;;
  replaced) exec ringtide add --replace ${REPLACED_NODE:+--replace-node "$REPLACED_NODE"} ;;
esac
