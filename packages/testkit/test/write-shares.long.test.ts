import type { Session } from "@ringtide/client";
import { deferred, sleep } from "@ringtide/common";
import {
  CLIENT_SERVICE,
  decodeMessage,
  encodeMessage,
  InsertRequests,
  InsertResponses,
  OpenSessionRequest,
} from "@ringtide/proto";
import { beforeEach, expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { SEED } from "../src/testing/index.ts";

const LIMIT_MS = 120_000;
const PASSWORD = "a long password";
const BACKLOG_MS = 2000;

let cluster: SimCluster;
const run = <T>(work: Promise<T>): Promise<T> => cluster.runFor(work, LIMIT_MS);
const sessionOf = async (user: string): Promise<Session> =>
  (await run(cluster.connect({ user, password: user === "root" ? "root" : PASSWORD }))).session;

beforeEach(async () => {
  cluster = new SimCluster({ seed: SEED, nodes: 1, changes: {}, flags: { default_replica_num: "1" } });
  await cluster.form();
  const root = await sessionOf("root");
  for (const user of ["ann", "bob"]) {
    await run(root.execute(`CREATE USER ${user} '${PASSWORD}'`));
    await run(root.execute(`GRANT USER ${user} PRIVILEGES ALL`));
  }
  await run(root.execute("INSERT INTO root.p.d(time, v) VALUES (1, 1.5)"));
});

/** Fills the node and the queue of `ann`. Work takes no virtual time, so these writes only declare a size and wait. */
function floodOfAnn(): void {
  const { node, machine } = cluster.node(0);
  const clock = machine.process?.clock;
  if (node?.sessions === undefined || clock === undefined) throw new Error("the node does not serve");
  const backlog = sleep(clock, BACKLOG_MS);
  for (let i = 0; i < 20; i++)
    void node.sessions.writeGate.run({ user: "ann", protocol: "client" }, 2 ** 20, () => backlog);
}

const tabletOf = (times: readonly number[]) =>
  ({ device: "root.p.d", times: [...times], columns: [{ name: "v", type: "DOUBLE", values: [...times] }] }) as const;

it.each<[string, (session: Session) => Promise<unknown>]>([
  ["a tablet", (session) => session.insert(tabletOf([2, 3]))],
  ["a single row", (session) => session.insert(tabletOf([2]))],
  ["an INSERT", (session) => session.execute("INSERT INTO root.p.d(time, v) VALUES (2, 2.5)")],
])("%s waits behind the writes of its own user, and not behind another's", async (_, write) => {
  const sessions = [await sessionOf("ann"), await sessionOf("bob")];
  floodOfAnn();
  const sinceMs = cluster.world.nowMs;
  const hasWaited = sessions.map((session) => write(session).then(() => cluster.world.nowMs - sinceMs >= BACKLOG_MS));
  expect(await run(Promise.all(hasWaited))).toEqual([true, false]);
});

it("queues the inserts of one message by their sessions, and refuses those without one at once", async () => {
  const { net } = cluster.addClientProcess();
  const connection = net.connect(
    { host: cluster.node(0).name, port: cluster.node(0).config.clusterRpcPort },
    { service: CLIENT_SERVICE, metadata: {}, maxMessageBytes: 2 ** 20, connectTimeoutMs: LIMIT_MS },
  );
  for (const [i, user] of ["bob", "ann"].entries()) {
    const request = { session: i + 1, user, password: PASSWORD, protocolMin: 1, protocolMax: 1 };
    await run(connection.unary("OpenSession", encodeMessage(OpenSessionRequest, request), { timeoutMs: LIMIT_MS }));
  }
  floodOfAnn();
  const sinceMs = cluster.world.nowMs;
  const answers: unknown[] = [];
  const answered = deferred<void>();
  const stream = connection.duplex("Insert");
  stream.onMessage((message) => {
    for (const { sequence, error } of decodeMessage(InsertResponses, message, "answers").responses)
      answers[sequence - 1] = [error?.code, cluster.world.nowMs - sinceMs >= BACKLOG_MS];
    if (Object.keys(answers).length === 3) answered.resolve();
  });
  const column = { name: "v", type: "DOUBLE", values: new Uint8Array(8) };
  const raw = [{ device: "root.p.d", times: new Uint8Array(8), columns: [column] }];
  stream.write(encodeMessage(InsertRequests, { requests: [1, 2, 3].map((n) => ({ session: n, sequence: n, raw })) }));
  await run(answered.promise);
  expect(answers).toEqual([
    [undefined, false],
    [undefined, true],
    ["SESSION_UNKNOWN", false],
  ]);
});
