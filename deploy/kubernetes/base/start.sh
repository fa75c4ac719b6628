# Starts the node of this pod. On a volume that belongs to a member, all three commands just start that member.
set -eu
. "$SETTINGS/configure.sh"
case "$role" in
  seed) exec ringtide start ;;
  added) exec ringtide add ;;
  replaced) exec ringtide add --replace ;;
esac
