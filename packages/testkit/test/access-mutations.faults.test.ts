import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const KEYS = "packages/rpc/test/keys.test.ts";
const CONFORMANCE = "packages/rpc/test/conformance.long.test.ts";
const FIRST_SECRET = "packages/cluster/test/nodes/first-secret.long.test.ts";
const ROTATION = "packages/cluster/test/nodes/secret-rotation.long.test.ts";
const MACHINES = "packages/testkit/test/other-machines.long.test.ts";
const TOKENS = "packages/testkit/test/tokens.long.test.ts";
const MQTT = "packages/ingest/test/mqtt/tokens.sim.test.ts";
const LOG = "packages/common/test/token-log.test.ts";
const TENANTS = "packages/testkit/test/tenant-limits.long.test.ts";
const SYNC = "packages/sync-client/test/tenant-limits.long.test.ts";
const GATE = "packages/session/test/write-gate.test.ts";

it.each([
  ["certificate-replaces-the-key", "presents a certificate", KEYS],
  ["key-lookup-throws", "__proto__", KEYS],
  ["ticket-outlasts-the-key", "a session ticket", KEYS],
  ["connection-outlasts-the-key", "closes the connections of a retired key", CONFORMANCE],
  ["lost-secret-file-reopens-the-node", "a deleted secret file", FIRST_SECRET],
  ["rotation-overlooks-a-new-member", "joins through a member just before", ROTATION],
  ["new-cluster-begins-open", "on every port of a new cluster", MACHINES],
  ["absence-is-not-confirmed", "admits only its own machine after a start", MACHINES],
  ["session-id-is-enough", "serves only calls with its key", MACHINES],
  ["unknown-token-is-anonymous", "with an unknown token", TOKENS],
  ["retried-token-is-not-stored", "CREATE TOKEN is retried", TOKENS],
  ["tokens-share-a-session", "ends its sessions and unread queries", TOKENS],
  ["mqtt-outlasts-its-token", "also an idle one at the expiry", MQTT],
  ["token-reaches-the-log", "masks a token", LOG],
  ["row-batches-skip-the-series-limit", "creates none in any way", TENANTS],
  ["row-batches-skip-the-disk-share", "the tenant with most of the data", TENANTS],
  ["blocks-skip-the-series-limit", "creates none in any way", TENANTS],
  ["sync-skips-the-series-limit", "creates the series of a small tenant", SYNC],
  ["idle-user-saves-credit", "no credit for the time in which it was idle", GATE],
])("the injected bug %s fails the test '%s'", async (name, test, file) => {
  await expectTestToCatch(name, file, test);
});
