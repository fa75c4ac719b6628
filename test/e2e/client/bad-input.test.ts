import { killNode, type LocalClusterState, startCluster } from "@ringtide/cli";
import type { StatusReport } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { encodeMessage, Nothing } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { doubles } from "../../support/bad-input/blocks.ts";
import { CALL_CASES, keyFor, SERVICES } from "../../support/bad-input/call-cases.ts";
import { collect, dial, withConnection } from "../../support/bad-input/raw-client.ts";
import {
  HALF_FRAME_KEPT_OPEN,
  occupy,
  RAW_GARBAGE,
  RAW_MESSAGES,
  sendMessage,
  sendRaw,
} from "../../support/bad-input/raw-socket.ts";
import { SQL_CASES } from "../../support/bad-input/sql-cases.ts";
import { START_CASES } from "../../support/bad-input/start-cases.ts";
import { removeTemporaryDirectories } from "../../support/bad-input/starts.ts";
import { TABLET_CASES } from "../../support/bad-input/tablet-cases.ts";
import {
  ENDPOINTS,
  type Endpoint,
  type LogPositions,
  MAX_CONNECTIONS,
  MAX_WRITE_BYTES,
  positionsOf,
  Target,
} from "../../support/bad-input/target.ts";
import { endTestCluster, rpcAddresses, startTestCluster, statusWhen } from "../../support/cluster.ts";

/*
 * Sends bad input to a real cluster of three nodes. Each case must get an error with a stable code, all nodes must keep
 * running, and no log may get an unexpected entry. At the end, all nodes are killed and restarted.
 */
const FLAGS = {
  max_concurrent_client_num: String(MAX_CONNECTIONS),
  raft_log_buffer_size: String(MAX_WRITE_BYTES),
  // Elections would disturb the counts of log entries: a new leader adds an entry.
  election_timeout_min_ms: "3000",
  election_timeout_max_ms: "5000",
};
const GOOD_ROWS = [
  [1n, 7, 0.5, 9n, true, "x", 0.25],
  [2n, 8, 1.5, -9n, false, "é", 0.5],
];
const SELECT_ALL = "select i,f,l,b,t,s from root.ok.d where time < 1000";

/** One method per port: a server stream if the port has one. */
const METHOD: Record<Endpoint, string> = {
  meta: "LocalStatus",
  "meta heartbeat": "Beats",
  data: "Read",
  "data heartbeat": "Beats",
  client: "Execute",
  sync: "Sums",
};

let state: LocalClusterState | undefined;
let target: Target;
let positions: LogPositions;
/** Settles when the nodes have closed the connections that sent half a frame at the start of the run. */
let heldOpen: Promise<unknown>;

beforeAll(async () => {
  state = await startTestCluster({ flags: FLAGS });
  target = await Target.open(state);
  const client = target.client(1);
  const types = { i: "INT32", f: "FLOAT", l: "INT64", b: "BOOLEAN", t: "TEXT", s: "DOUBLE" };
  for (const [name, type] of Object.entries(types))
    await client.execute(`create timeseries root.ok.d.${name} with datatype=${type}`);
  await client.execute("insert into root.ok.d(timestamp,i,f,l,b,t,s) values(1,7,0.5,9,true,'x',0.25)");
  await client.execute("insert into root.ok.d(timestamp,i,f,l,b,t,s) values(2,8,1.5,-9,false,'é',0.5)");
  await target.settle();
  positions = positionsOf(await fullStatus());
  heldOpen = Promise.all(
    ENDPOINTS.map((endpoint) =>
      sendRaw(target.address(1, endpoint).port, HALF_FRAME_KEPT_OPEN, false).catch((error) => error),
    ),
  );
});

afterAll(async () => {
  target?.close();
  await endTestCluster(state);
});

function fullStatus(): Promise<StatusReport> {
  return statusWhen(
    rpcAddresses(target.state),
    "all nodes answer, and every group has a leader",
    ({ nodes, groups }) => nodes.every(({ alive }) => alive) && groups.every(({ leader }) => leader !== 0),
  );
}

/**
 * Checks that all three nodes respond, that the data groups' logs have grown by `entries`, and that the meta group's
 * log has grown by at most `metaEntries`.
 */
async function livesOn(entries: number, metaEntries = 0): Promise<void> {
  const status = await fullStatus();
  expect(status.nodes.map((node) => node.alive)).toEqual([true, true, true]);
  expect(status.groups.flatMap((group) => group.replicas.map((replica) => replica.stopped ?? "gone"))).toEqual(
    Array.from({ length: 12 }, () => ""),
  );
  const [before, now] = [positions, positionsOf(status)];
  positions = now;
  // On a busy machine, leaders may change. Each new leader adds an entry.
  const elections = { data: now.dataTerms - before.dataTerms, meta: now.metaTerm - before.metaTerm };
  const what = JSON.stringify({ before, now });
  expect(now.data - before.data, what).toBeGreaterThanOrEqual(entries);
  expect(now.data - before.data, what).toBeLessThanOrEqual(entries + elections.data);
  expect(now.meta - before.meta, what).toBeGreaterThanOrEqual(0);
  expect(now.meta - before.meta, what).toBeLessThanOrEqual(metaEntries + elections.meta);
}

async function logs(node: number, port: number, before: number): Promise<void> {
  await eventually(`node ${node} logs what came to port ${port}`, async () => {
    return target.malformedLines(node, port) > before;
  });
}

describe("bad input to a running cluster", () => {
  it.each([...SQL_CASES, ...TABLET_CASES, ...CALL_CASES])(
    "$name",
    async ({ code, says, entries, metaEntries, logs: at, send }) => {
      const port = at === undefined ? 0 : target.address(at.node, at.endpoint).port;
      const before = at === undefined ? 0 : target.malformedLines(at.node, port);
      const error: unknown = await send(target).then(
        () => "no error",
        (thrown: unknown) => thrown,
      );
      if (code === undefined) expect(error).toBe("no error");
      else expect(error).toMatchObject({ code, message: expect.stringMatching(says ?? /./) });
      if (at !== undefined) await logs(at.node, port, before);
      await livesOn(entries ?? 0, metaEntries);
    },
  );

  it.each(
    ENDPOINTS.flatMap((endpoint) => RAW_GARBAGE.map(([what, bytes, end]) => [what, endpoint, bytes, end] as const)),
  )("%s on the %s port", async (_what, endpoint, bytes, end) => {
    const { port } = target.address(3, endpoint);
    const before = target.malformedLines(3, port);
    await sendRaw(port, bytes, end);
    await logs(3, port, before);
    await livesOn(0);
  });

  it.each(
    ENDPOINTS.flatMap((endpoint) =>
      RAW_MESSAGES.map(([what, bytes, isCut]) => [what, endpoint, bytes, isCut] as const),
    ),
  )("%s on the %s port", async (_what, endpoint, bytes, isCut) => {
    const { port } = target.address(3, endpoint);
    const before = target.malformedLines(3, port);
    await sendMessage(port, `/${SERVICES[endpoint]}/${METHOD[endpoint]}`, bytes, isCut, keyFor(endpoint));
    if (isCut) await logs(3, port, before);
    await livesOn(0);
  });

  /** An empty request is refused too, but by the method and not for lack of connections. */
  const askNothing = (endpoint: Endpoint) =>
    withConnection(
      dial(target.address(3, endpoint), SERVICES[endpoint], target.metadata(1, 3), keyFor(endpoint)),
      (connection) => collect(connection, METHOD[endpoint], encodeMessage(Nothing, {})),
    );

  it("more connections than allowed on the client port", async () => {
    const leave = await occupy(target.address(3, "client").port, MAX_CONNECTIONS);
    await expect(askNothing("client")).rejects.toMatchObject({ code: "TOO_MANY_CONNECTIONS" });
    await livesOn(0);
    leave();
    await eventually("there is room again", async () => {
      const error: unknown = await askNothing("client").catch((thrown: unknown) => thrown);
      return hasCode(error, "SESSION_UNKNOWN", "FRAME_MALFORMED");
    });
    await livesOn(0);
  });

  it("idle connections on the data port, which keep no member out", async () => {
    const leave = await occupy(target.address(3, "data").port, MAX_CONNECTIONS);
    await expect(askNothing("data")).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
    leave();
    await livesOn(0);
  });

  it("a truncated frame from a client that stays connected", async () => {
    expect(await heldOpen).toEqual(ENDPOINTS.map(() => undefined));
    for (const endpoint of ENDPOINTS) await logs(1, target.address(1, endpoint).port, 0);
    await livesOn(0);
  });
});

describe("invalid node starts next to a running cluster", () => {
  it.concurrent.each(START_CASES)("$name", async ({ start, code, says }) => {
    const { exit, stderr } = await start(target);
    expect(stderr).toMatch(new RegExp(`^${code}: `, "m"));
    expect(stderr).toMatch(says);
    expect(exit).toBe(1);
  });

  afterAll(removeTemporaryDirectories);

  it("leaves the cluster as it was", () => livesOn(0));
});

describe("after all the bad input", () => {
  it("accepts valid writes, and all data survives kill -9 of all nodes", async () => {
    await target.client(2).execute("insert into root.ok.e(timestamp,s) values(1,1)");
    await livesOn(1);
    expect(await target.client(3).insert([doubles("root.ok.d", [2001, 2002])])).toBe(2);
    await livesOn(1);

    const { directory } = target.state;
    for (const { number } of target.state.nodes) await killNode(directory, number);
    target.close();
    state = await startCluster({ directory, nodes: 3, replicas: 3, basePort: undefined, flags: {} });
    target = await Target.open(state);
    await target.settle();
    for (const client of target.clients) {
      expect(await client.execute(SELECT_ALL)).toEqual(GOOD_ROWS);
      expect(await client.execute("select s from root.ok.d where time > 1000")).toEqual([
        [2001n, 500.25],
        [2002n, 500.5],
      ]);
      expect(await client.execute("select s from root.ok.e")).toEqual([[1n, 1]]);
      expect(await client.execute("show storage group")).toEqual([["root.ok"]]);
      expect(await client.execute("count timeseries")).toEqual([[7]]);
    }
    positions = positionsOf(await fullStatus());
    await target.client(1).execute("insert into root.ok.e(timestamp,s) values(2,2)");
    await livesOn(1);
  });
});
