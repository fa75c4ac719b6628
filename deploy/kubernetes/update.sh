#!/bin/sh
# Replaces the outdated pods of the StatefulSet one at a time, so that every group keeps its majority.
# See docs/kubernetes.md.
set -eu

if [ "${1:-}" = --help ]; then
  cat <<'END'
Usage: update.sh [--timeout SECONDS] [KUBECTL FLAGS]

Run this script after `kubectl apply -k`. It replaces each outdated pod once that is safe, and exits when all pods are
up to date and available. You can interrupt it and run it again at any time.

  --timeout SECONDS  give up after waiting this long for one step (default 1800)

Example: update.sh --namespace ringtide
Exit code: 0 when all pods are up to date and available, otherwise 1.
END
  exit 0
fi

fail() {
  echo "update.sh: $1" >&2
  exit 1
}

timeout=1800
# Removes --timeout from the arguments. The rest are passed to kubectl.
left=$#
while [ "$left" -gt 0 ]; do
  word=$1
  shift
  left=$((left - 1))
  case "$word" in
    --timeout=*) timeout=${word#*=} ;;
    --timeout)
      [ "$left" -gt 0 ] || fail "--timeout needs a number of seconds"
      timeout=$1
      shift
      left=$((left - 1))
      ;;
    *) set -- "$@" "$word" ;;
  esac
done
case "$timeout" in "" | *[!0-9]*) fail "--timeout takes a whole number of seconds, not '$timeout'" ;; esac
set -- --request-timeout=30s "$@"

SELECTOR=app.kubernetes.io/name=ringtide,app.kubernetes.io/component=node
SET_FIELDS='{.metadata.namespace},{.metadata.generation},{.status.observedGeneration},{.spec.replicas},{.status.availableReplicas},{.status.updateRevision}'
POD_FIELDS='{range .items[*]}{.metadata.name},{.metadata.uid},{.metadata.labels.controller-revision-hash},{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp}{"\n"}{end}'
# Runs in a pod. Up to 0.3.0, container-health.mjs ignores the path and prints the response of /ready.
# shellcheck disable=SC2016
ASK_NODE='cd "$(dirname "$(readlink -f "$(command -v ringtide)")")/.." && exec node_modules/node-linux-*/bin/node bin/container-health.mjs 18080 /safe-to-stop'

# Reads the pods. `next` is the outdated pod to replace: one that is not ready, or else the last one.
read_pods() {
  pods=$(kubectl "$@" get pods --selector "$SELECTOR" --output "jsonpath=$POD_FIELDS") || return 1
  count=0 down="" next="" next_uid="" next_is_ready=yes
  while IFS=, read -r name uid revision ready deleted; do
    [ -n "$name" ] || continue
    count=$((count + 1))
    is_ready=yes
    if [ "$ready" != True ] || [ -n "$deleted" ]; then
      is_ready=no
      down="${down:+$down, }$name"
    fi
    if [ "$revision" != "$wanted" ] && [ -z "$deleted" ] && [ "$next_is_ready" = yes ]; then
      next=$name next_uid=$uid next_is_ready=$is_ready
    fi
  done <<END
$pods
END
}

# An eviction, unlike a deletion, respects the disruption budget, so a concurrent drain cannot stop a second pod.
evict() {
  printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"},"deleteOptions":{"preconditions":{"uid":"%s"}}}' \
    "$next" "$next_uid" | kubectl "$@" create --raw "/api/v1/namespaces/$namespace/pods/$next/eviction" --filename - 2>&1
}

# Replaces one pod, or sets `waiting` to the reason why it cannot. Exits when all pods are up to date.
step() {
  waiting="kubectl failed"
  fields=$(kubectl "$@" get statefulset ringtide --output "jsonpath=$SET_FIELDS") || return 0
  IFS=, read -r namespace generation observed replicas available wanted <<END
$fields
END
  read_pods "$@" || return 0
  if [ "$generation" != "$observed" ]; then
    waiting="Kubernetes has not processed the latest change yet"
  elif [ "$count" -ne "$replicas" ]; then
    waiting="there are $count pods instead of $replicas"
  elif [ -n "$down" ] && [ "$down" != "$next" ]; then
    waiting="not ready: $down (see kubectl logs)"
  elif [ -z "$down" ] && [ "${available:-0}" -ne "$replicas" ]; then
    waiting="a pod has been ready for less than minReadySeconds"
  elif [ -z "$next" ]; then
    echo "all $replicas pods are up to date and available"
    exit 0
  else
    replace_next "$@"
  fi
}

replace_next() {
  if ! answer=$(kubectl "$@" exec "$next" --container node -- sh -c "$ASK_NODE" 2>&1); then
    waiting="$next: $(echo "$answer" | head -n 1)"
    # A pod that is not ready and does not respond counts toward no majority.
    case "$next_is_ready $answer" in yes* | *"not safe to stop"*) return 0 ;; esac
  fi
  if ! refusal=$(evict "$@"); then
    waiting="$next cannot be evicted: $refusal"
    return 0
  fi
  [ "$answer" != ready ] || echo "$next runs 0.3.0 or earlier and cannot check its groups, so only pod readiness was checked"
  echo "replacing $next"
  waiting=""
}

kubectl "$@" get statefulset ringtide >/dev/null || fail "cannot read the StatefulSet ringtide; check --namespace and --context"
said=""
since=$(date +%s)
while :; do
  step "$@"
  if [ -z "$waiting" ]; then
    since=$(date +%s)
  elif [ $(($(date +%s) - since)) -ge "$timeout" ]; then
    fail "gave up after $timeout s: $waiting. Fix this and run the script again; docs/kubernetes.md explains how to replace pods by hand"
  elif [ "$waiting" != "$said" ]; then
    echo "waiting: $waiting"
  fi
  said=$waiting
  sleep 2
done
