import type { Mutation } from "../mutation.ts";

const CLUSTER = "packages/cluster/src";
const SESSION = "packages/session/src";

const NODES: readonly Mutation[] = [
  {
    name: "certificate-replaces-the-key",
    file: "packages/rpc/src/handshakes.ts",
    pattern: "hasProvedKey(socket) ? undefined",
    replacement: "socket.encrypted ? undefined",
    what: "a node calls a server that has presented a certificate instead of proving the key",
  },
  {
    name: "key-lookup-throws",
    file: "packages/rpc/src/key-tls.ts",
    pattern: "key?.bytes ?? null",
    replacement: "(key as PeerKey).bytes",
    what: "a handshake with an unknown key throws in the callback of the TLS server",
  },
  {
    name: "ticket-outlasts-the-key",
    file: "packages/rpc/src/key-tls.ts",
    pattern: "  secureOptions: constants.SSL_OP_NO_TICKET,\n",
    replacement: "",
    what: "a TLS session ticket completes a handshake without the key",
  },
  {
    name: "connection-outlasts-the-key",
    file: "packages/common/src/peer-keys.ts",
    pattern: "keys.acceptsOldProtocol : acceptedKey(keys, keyId, isSameMachine) !== undefined",
    replacement: "keys.acceptsOldProtocol : true",
    what: "a port keeps serving a connection whose key was retired",
  },
  {
    name: "lost-secret-file-reopens-the-node",
    file: `${CLUSTER}/formation/open-keyring.ts`,
    pattern: "stored === undefined && identity.now.secret !== undefined",
    replacement: "false",
    what: "a directory without its secret file counts as one of 0.6.0",
  },
  {
    name: "rotation-overlooks-a-new-member",
    file: `${CLUSTER}/node/secret-rotation.ts`,
    pattern: "this.#others.every(({ uuid }) => members.some((member) => member.uuid === uuid))",
    replacement: "true",
    what: "the leader takes the next step of a rotation without a node that has joined during the last one",
  },
];

const CLIENTS: readonly Mutation[] = [
  {
    name: "new-cluster-begins-open",
    file: `${SESSION}/access/other-machines.ts`,
    pattern: ' || supports({ clusterVersion: firstVersion }, "closedClientPorts")',
    replacement: "",
    what: "a new cluster admits other machines without a password until its version has risen",
  },
  {
    name: "absence-is-not-confirmed",
    file: `${CLUSTER}/coordinator/meta-freshness.ts`,
    pattern: "this.#caughtUp >= this.#longAbsence",
    replacement: "true",
    what: "a node that has missed the first password admits other machines without it",
  },
  {
    name: "session-id-is-enough",
    file: `${SESSION}/open-sessions.ts`,
    pattern: "session === undefined || session.holder !== holder",
    replacement: "session === undefined",
    what: "a session serves every client that knows its id",
  },
];

const TOKENS: readonly Mutation[] = [
  {
    name: "unknown-token-is-anonymous",
    file: `${SESSION}/access/log-ins.ts`,
    pattern: "if (isToken(request.password)) return",
    replacement: "if (metaState.access.tokens.find(this.#options.passwords.hashOfToken(request.password))) return",
    what: "an unknown token counts as root while root has no password",
  },
  {
    name: "retried-token-is-not-stored",
    file: `${SESSION}/access/token-statements.ts`,
    pattern: "{ session: randomId(random), sequence: 1, acknowledged: 0, retry: false }",
    replacement: "{ session: 1, sequence: 1, acknowledged: 0, retry: true }",
    what: "a retry of CREATE TOKEN gets the first outcome, and shows a value that was not stored",
  },
  {
    name: "tokens-share-a-session",
    file: `${SESSION}/shared-sessions.ts`,
    pattern: "principal.token?.hash",
    replacement: "undefined",
    what: "the HTTP requests of two tokens of a user get the same session",
  },
  {
    name: "mqtt-outlasts-its-token",
    file: "packages/ingest/src/mqtt/write-queue.ts",
    pattern: "      this.caller.node.sessions.requireCurrent(this.caller.principal);\n",
    replacement: "",
    what: "an idle MQTT connection stays open after its token has ended",
  },
  {
    name: "token-reaches-the-log",
    file: "packages/common/src/node/logger.ts",
    pattern: "withoutTokens(json.slice(0, -1))",
    replacement: "json.slice(0, -1)",
    what: "a token in a field of a log line is not masked",
  },
];

const SHARES: readonly Mutation[] = [
  {
    name: "row-batches-skip-the-series-limit",
    file: `${CLUSTER}/data/shared-inserts.ts`,
    pattern: "batch.devices.some((device) => seriesLimits.rejects(device))",
    replacement: "false",
    what: "rows in a shared entry create series of a tenant that is at its limit",
  },
  {
    name: "row-batches-skip-the-disk-share",
    file: `${CLUSTER}/data/shared-inserts.ts`,
    pattern: "tenantsWithoutSpace.has(tenantOf(device))",
    replacement: "false",
    what: "rows in a shared entry are written for a tenant without disk space",
  },
  {
    name: "blocks-skip-the-series-limit",
    file: `${CLUSTER}/data/series-limit.ts`,
    pattern: '    case "insertBlocks":\n',
    replacement: "",
    what: "tablets and SELECT INTO create series of a tenant that is at its limit",
  },
  {
    name: "sync-skips-the-series-limit",
    file: `${CLUSTER}/data/series-limit.ts`,
    pattern: 'kind === "series" || kind === "rows"',
    replacement: "false",
    what: "sync creates series of a tenant that is at its limit",
  },
  {
    name: "idle-user-saves-credit",
    file: `${SESSION}/write-queues.ts`,
    pattern: `    this.#servedBytes = Math.max(this.#servedBytes, user.servedBytes);
    user.servedBytes = this.#servedBytes + bytes;
`,
    replacement: "    user.servedBytes += bytes;\n",
    what: "a user who was idle gets all admissions until the others' lead is made up",
  },
];

/** packages/testkit/test/access-mutations.faults.test.ts names the test that catches each of these. */
export const ACCESS_MUTATIONS: readonly Mutation[] = [...NODES, ...CLIENTS, ...TOKENS, ...SHARES];
