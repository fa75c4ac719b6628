# Writes the configuration of this pod to conf/, where the node and the tools look for it.
# Scripts source this file. It sets `role` to seed, added or replaced.
domain="ringtide-nodes.$POD_NAMESPACE.svc"
seeds=""
role=added
for seed in ringtide-0 ringtide-1 ringtide-2; do
  seeds="${seeds:+$seeds,}$seed.$domain:9003:40010:55560"
  [ "$seed" != "$POD_NAME" ] || role=seed
done
[ "${REPLACED_POD:-}" != "$POD_NAME" ] || role=replaced

# The secret goes into a file, because a flag would be visible in the process list.
secret="$(cat "$SECRETS/internal-secret")"
mkdir -p conf
cat "$SETTINGS/ringtide-cluster.properties" >conf/ringtide-cluster.properties
cat "$SETTINGS/ringtide-engine.properties" >conf/ringtide-engine.properties
printf '\ncluster_rpc_ip=%s\nseed_nodes=%s\n' "$POD_NAME.$domain" "$seeds" >>conf/ringtide-cluster.properties
printf '\ninternal_secret=%s\n' "$secret" >>conf/ringtide-engine.properties

location="$(sed -n "s/^ *$POD_NAME *= *//p" "$SETTINGS/locations.properties")"
location="${location:-${POD_ZONE:-}}"
# A key may be set only once, so a location in the shared file takes precedence.
if [ -n "$location" ] && ! grep -q '^ *location *=' conf/ringtide-cluster.properties; then
  printf 'location=%s\n' "$location" >>conf/ringtide-cluster.properties
fi
