import { operate } from "@ringtide/client";
import { type Connection, dataGroup, type ErrorCode, type PeerKey } from "@ringtide/common";
import {
  CancelRequest,
  CLIENT_SERVICE,
  CloseSessionRequest,
  decodeMessage,
  encodeMessage,
  ForwardRequest,
  ForwardResponse,
  HelloMessage,
  type Init,
  Nothing,
  OpenSessionRequest,
  RaftBatch,
  RaftMessageType,
  ReadRequest,
  SYNC_SERVICE,
} from "@ringtide/proto";
import { call, collect, dial, exchange, LOCAL_KEY, newSessionId, Refused, withConnection } from "./raw-client.ts";
import { type Endpoint, MAX_CONNECTIONS, type Target } from "./target.ts";
import type { OnlineCase } from "./types.ts";

const META = "ringtide.v1.Meta";
const DATA = "ringtide.v1.Data";
const BEAT = "ringtide.v1.Beat";
export const SERVICES: Record<Endpoint, string> = {
  meta: META,
  "meta heartbeat": BEAT,
  data: DATA,
  "data heartbeat": BEAT,
  client: CLIENT_SERVICE,
  sync: SYNC_SERVICE,
};

export function keyFor(endpoint: Endpoint): PeerKey | undefined {
  return endpoint === "client" || endpoint === "sync" ? undefined : LOCAL_KEY;
}

type Send = (connection: Connection, method: string, message: Uint8Array) => Promise<unknown>;

const METHODS: readonly (readonly [endpoint: Endpoint, method: string, send: Send])[] = [
  ["client", "OpenSession", call],
  ["client", "CloseSession", call],
  ["client", "Cancel", call],
  ["client", "NodeStatus", call],
  ["client", "Ring", call],
  ["client", "Operate", call],
  ["client", "Copy", call],
  ["client", "Execute", collect],
  ["client", "Sums", collect],
  ["client", "NextChanges", collect],
  ["client", "Insert", exchange],
  ["sync", "Greet", call],
  ["sync", "Sums", collect],
  ["sync", "Send", exchange],
  ["meta", "Hello", call],
  ["meta", "LocalStatus", call],
  ["meta", "Join", call],
  ["meta", "Replace", call],
  ["meta", "Raft", exchange],
  ["meta", "Forward", exchange],
  ["data", "Raft", exchange],
  ["data", "Forward", exchange],
  ["data", "Read", collect],
  ["data", "Reads", exchange],
  ["data", "Members", call],
  ["meta heartbeat", "Beats", exchange],
  ["data heartbeat", "Beats", exchange],
];

/** No protobuf message begins like this. */
const GARBAGE = new Uint8Array(64).fill(0xff);

/** Calls a port of node 2 as node 1 would. */
function asPeer<T>(
  target: Target,
  endpoint: Endpoint,
  work: (connection: Connection) => Promise<T>,
  metadata = {},
): Promise<T> {
  const all = { ...target.metadata(1, 2), ...metadata };
  // Only the protocol of 0.6.0 has this header.
  const key = "ringtide-secret" in metadata ? undefined : keyFor(endpoint);
  return withConnection(dial(target.address(2, endpoint), SERVICES[endpoint], all, key), work);
}

async function forward(target: Target, endpoint: Endpoint, request: Init<ForwardRequest>): Promise<void> {
  await asPeer(target, endpoint, async (connection) => {
    const answer = await exchange(connection, "Forward", encodeMessage(ForwardRequest, { id: 1, ...request }));
    const { errorCode, errorMessage } = decodeMessage(ForwardResponse, answer, "answer");
    if (errorCode !== "") throw new Refused(errorCode, errorMessage);
  });
}

function raft(name: string, message: (target: Target) => Init<RaftBatch>, says: RegExp): OnlineCase {
  return {
    name: `raft: ${name}`,
    code: "FRAME_MALFORMED",
    says,
    logs: { node: 2, endpoint: "data" },
    send: (target) => asPeer(target, "data", (c) => exchange(c, "Raft", encodeMessage(RaftBatch, message(target)))),
  };
}

/** A group that node 2 leads. */
const GROUP = dataGroup(2, 0);
const PLAN = 1;
const utf8 = new TextEncoder();

/** Encodes a command for the meta group: an empty session, followed by the JSON text. */
function metaPayload(json: string): Uint8Array {
  const text = utf8.encode(json);
  const bytes = new Uint8Array(29 + text.length);
  new DataView(bytes.buffer).setUint32(25, text.length, true);
  bytes.set(text, 29);
  return bytes;
}

const FORWARDS: readonly (readonly [string, Endpoint, ErrorCode, Init<ForwardRequest>])[] = [
  ["garbage as a command", "data", "FORMAT_UNKNOWN", { group: GROUP, kind: PLAN, payload: GARBAGE }],
  ["half of a command", "data", "FRAME_MALFORMED", { group: GROUP, kind: PLAN, payload: Uint8Array.of(1, 0, 1, 9) }],
  ["no command", "data", "FRAME_MALFORMED", { group: GROUP, kind: PLAN }],
  ["an entry of unknown kind", "data", "FRAME_MALFORMED", { group: GROUP, kind: 99, payload: GARBAGE }],
  ["a configuration change", "data", "FRAME_MALFORMED", { group: GROUP, kind: 3, payload: GARBAGE }],
  ["a group that does not exist", "data", "NOT_LEADER", { group: 4711, kind: PLAN, payload: GARBAGE }],
];

const META_FORWARDS: readonly (readonly [string, ErrorCode, Uint8Array])[] = [
  ["garbage", "FRAME_MALFORMED", GARBAGE],
  ["a command that is not JSON", "FRAME_MALFORMED", metaPayload("{")],
  ["null", "FRAME_MALFORMED", metaPayload("null")],
  ["a command of unknown kind", "FRAME_MALFORMED", metaPayload('{"kind":"explode","path":"root.x"}')],
  ["a command without its path", "FRAME_MALFORMED", metaPayload('{"kind":"createStorageGroup"}')],
  ["paths that are not strings", "FRAME_MALFORMED", metaPayload('{"kind":"deleteStorageGroups","paths":[1]}')],
  ["a malformed path", "PATH_INVALID", metaPayload('{"kind":"createStorageGroup","path":"root..x"}')],
];

const READS: readonly (readonly [string, ErrorCode, Uint8Array])[] = [
  ["a later version", "FORMAT_UNKNOWN", GARBAGE],
  ["an earlier cluster version", "FORMAT_UNKNOWN", Uint8Array.of(2, ...GARBAGE)],
  ["garbage", "FRAME_MALFORMED", Uint8Array.of(18, ...GARBAGE)],
  ["nothing", "FRAME_MALFORMED", new Uint8Array(0)],
];

function openSession(target: Target, request: Init<OpenSessionRequest>): Promise<Uint8Array> {
  return asPeer(target, "client", (connection) => openOver(connection, request));
}

function openOver(connection: Connection, request: Init<OpenSessionRequest>): Promise<Uint8Array> {
  const bytes = encodeMessage(OpenSessionRequest, { protocolMin: 1, protocolMax: 1, ...request });
  return call(connection, "OpenSession", bytes);
}

const STRANGERS: readonly (readonly [string, ErrorCode, Record<string, string>])[] = [
  ["a foreign cluster UUID", "CLUSTER_MISMATCH", { "ringtide-cluster": "00000000-0000-4000-8000-000000000000" }],
  ["no cluster UUID", "CLUSTER_MISMATCH", { "ringtide-cluster": "" }],
  ["a wrong node UUID", "NODE_MISMATCH", { "ringtide-uuid": "00000000-0000-4000-8000-000000000000" }],
  ["an unknown node", "NODE_MISMATCH", { "ringtide-node": "9" }],
  ["a node id that is not a number", "NODE_MISMATCH", { "ringtide-node": "one" }],
  ["a wrong secret", "UNAUTHENTICATED", { "ringtide-secret": "guessed" }],
  ["a caller without a key", "UNAUTHENTICATED", { "ringtide-secret": "" }],
];

/** The methods that only members may call. Hello, Join and Replace are also open to nodes outside the cluster. */
const PEER_METHODS = METHODS.filter(
  ([endpoint, method]) =>
    endpoint !== "client" && endpoint !== "sync" && !["Hello", "Join", "Replace"].includes(method),
);

export const CALL_CASES: readonly OnlineCase[] = [
  ...METHODS.map(
    ([endpoint, method, send]): OnlineCase => ({
      name: `garbage in a message to ${method} on the ${endpoint} port`,
      code: "FRAME_MALFORMED",
      logs: { node: 2, endpoint },
      send: (target) => asPeer(target, endpoint, (connection) => send(connection, method, GARBAGE)),
    }),
  ),
  ...PEER_METHODS.flatMap(([endpoint, method, send]) =>
    STRANGERS.map(
      ([who, code, metadata]): OnlineCase => ({
        name: `${method} on the ${endpoint} port from ${who}`,
        code,
        send: (target) => asPeer(target, endpoint, (c) => send(c, method, encodeMessage(Nothing, {})), metadata),
      }),
    ),
  ),
  ...FORWARDS.map(
    ([name, endpoint, code, request]): OnlineCase => ({
      name: `forward: ${name}`,
      code,
      send: (target) => forward(target, endpoint, request),
    }),
  ),
  ...META_FORWARDS.map(
    ([name, code, payload]): OnlineCase => ({
      name: `forward to the meta group: ${name}`,
      code,
      // Send it to the leader: any other node would reject it with NOT_LEADER, without looking at the command.
      send: async (target) => {
        const leader = (await target.status()).groups[0]?.leader ?? 0;
        const address = target.address(leader, "meta");
        const metadata = target.metadata((leader % 3) + 1, leader);
        await withConnection(dial(address, META, metadata, LOCAL_KEY), async (connection) => {
          const request = encodeMessage(ForwardRequest, { id: 1, group: 0, kind: PLAN, payload });
          const answer = await exchange(connection, "Forward", request);
          const { errorCode, errorMessage } = decodeMessage(ForwardResponse, answer, "answer");
          throw new Refused(errorCode, errorMessage);
        });
      },
    }),
  ),
  raft(
    "a message in another node's name",
    () => ({ messages: [{ type: RaftMessageType.VOTE, group: GROUP, from: 3, to: 2 }] }),
    /from 3/,
  ),
  raft(
    "a message without a receiver",
    () => ({ messages: [{ type: RaftMessageType.VOTE, group: GROUP, from: 1, to: 0 }] }),
    /to 0/,
  ),
  {
    // Healthy peers send this after addresses were swapped. They must treat it like a refused connection.
    name: "raft: a message for another node",
    code: "NET_UNREACHABLE",
    says: /the wrong node answers at this address/,
    send: (target) => {
      const messages = [{ type: RaftMessageType.VOTE, group: GROUP, from: 1, to: 3 }];
      const batch = encodeMessage(RaftBatch, { messages });
      return asPeer(target, "data", (c) => exchange(c, "Raft", batch), target.metadata(1, 3));
    },
  },
  raft("a message of unknown type", () => ({ messages: [{ type: 99, group: GROUP, from: 1, to: 2 }] }), /type 99/),
  raft(
    "malformed log entries",
    () => ({ messages: [{ type: RaftMessageType.APPEND, group: GROUP, from: 1, to: 2, records: [GARBAGE] }] }),
    /log entry/,
  ),
  ...READS.map(
    ([name, code, fragment]): OnlineCase => ({
      name: `a read: ${name}`,
      code,
      send: (target) =>
        asPeer(target, "data", (c) => collect(c, "Read", encodeMessage(ReadRequest, { group: GROUP, fragment }))),
    }),
  ),
  {
    name: "a session of a later protocol",
    code: "UNSUPPORTED",
    says: /protocol/,
    send: (target) => openSession(target, { session: newSessionId(), protocolMin: 7, protocolMax: 9 }),
  },
  { name: "a session without an id", code: "SEQUENCE_INVALID", send: (target) => openSession(target, {}) },
  {
    name: "a session in an unknown time zone",
    code: "CONFIG_INVALID_VALUE",
    says: /Mars/,
    send: (target) => openSession(target, { session: newSessionId(), zone: "Mars/Base" }),
  },
  {
    name: "more sessions than allowed",
    code: "TOO_MANY_CONNECTIONS",
    // All sessions share one connection, because connections have a separate limit.
    send: (target) =>
      asPeer(target, "client", async (connection) => {
        const numbers = Array.from({ length: MAX_CONNECTIONS }, newSessionId);
        const opened = await Promise.allSettled(numbers.map((session) => openOver(connection, { session })));
        const close = (session: number) =>
          call(connection, "CloseSession", encodeMessage(CloseSessionRequest, { session }));
        await Promise.all(numbers.filter((_, i) => opened[i]?.status === "fulfilled").map(close));
        throw opened.find((result) => result.status === "rejected")?.reason;
      }),
  },
  {
    name: "canceling a statement that is not running",
    code: "STATEMENT_UNKNOWN",
    send: (target) => {
      const request = { session: target.client(2).session, statementId: 999 };
      return asPeer(target, "client", (c) => call(c, "Cancel", encodeMessage(CancelRequest, request)));
    },
  },
  {
    name: "removing a node when too few would remain",
    code: "CLUSTER_TOO_SMALL",
    says: /without node 3 there would be 2 nodes, but each slot has 3 replicas/,
    metaEntries: 1,
    send: (target) => operate(target.address(1, "client"), { do: "remove", node: 3 }),
  },
  {
    name: "removing an unknown node",
    code: "NODE_UNKNOWN",
    says: /127\.0\.0\.1:1; the members are /,
    send: (target) => operate(target.address(1, "client"), { do: "remove", host: "127.0.0.1", metaPort: 1 }),
  },
  {
    name: "hello with another cluster name",
    code: "CLUSTER_MISMATCH",
    says: /stranger/,
    send: (target) => {
      const hello = { nodeUuid: "x", clusterName: "stranger", protocolMin: 1, protocolMax: 1 };
      return asPeer(target, "meta", (connection) => call(connection, "Hello", encodeMessage(HelloMessage, hello)));
    },
  },
  {
    name: "hello with other settings",
    code: "CONFIG_MISMATCH",
    says: /must agree/,
    send: (target) => {
      const hello = { nodeUuid: "x", clusterName: "default", protocolMin: 1, protocolMax: 1 };
      const agreement = { default_replica_num: "2" };
      return asPeer(target, "meta", (c) => call(c, "Hello", encodeMessage(HelloMessage, { ...hello, agreement })));
    },
  },
  ...(Object.keys(SERVICES) as Endpoint[]).map(
    (endpoint): OnlineCase => ({
      name: `an unknown method on the ${endpoint} port`,
      code: "UNSUPPORTED",
      send: (target) => asPeer(target, endpoint, (connection) => call(connection, "Explode", GARBAGE)),
    }),
  ),
];
