import { sleep } from "@ringtide/common";
import { Network, Scheduler, SimClock, SimNet } from "@ringtide/testkit";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { columnFromValues, DataType, encodeBlock } from "@ringtide/tsfile";
import { describe, expect, it, onTestFinished } from "vitest";
import { type ConnectOptions, connect, type Session } from "../src/index.ts";
import { FakeNode, refusal } from "./fake-node.ts";

const ROW = { device: "root.sg.d1", times: [1], columns: [{ name: "s", type: "DOUBLE", values: [1] }] } as const;
const SELECT = "SELECT s FROM root.sg.d1";
const REQUESTS: [string, (session: Session) => Promise<unknown>][] = [
  ["an insert", (session) => session.insert(ROW)],
  ["an INSERT statement", (session) => session.execute("INSERT INTO root.sg.d1(time, s) VALUES (1, 1)")],
  ["a query", (session) => session.execute(SELECT)],
];
/** The longest time that a request takes without a fault. */
const USUAL_MS = 100;

/** A client and the nodes a, b and c, each on its own simulated machine. */
async function setUp(bytesPerMs = 125_000) {
  const scheduler = new Scheduler();
  const random = new SeededRandom(SEED);
  const network = new Network(scheduler, random.fork(), { bytesPerMs });
  const clock = new SimClock(scheduler, scheduler.owner("test"));
  onTestFinished(
    scheduler.pump((error) => {
      throw error;
    }),
  );
  const machine = (host: string) => {
    const owner = scheduler.owner(host);
    const own = new SimClock(scheduler, owner);
    const pauseFor = (pauseMs: number) => {
      owner.pause();
      clock.setTimer(pauseMs, () => owner.resume());
    };
    return { clock: own, net: new SimNet(network, owner, own, host), pauseFor };
  };
  const start = async (host: string) => {
    const { net, pauseFor } = machine(host);
    return Object.assign(await new FakeNode(net).start(0, host), {
      pauseFor,
      fallSilent: () => network.cut(host, "client"),
    });
  };
  const [a, b, c] = await Promise.all([start("a"), start("b"), start("c")]);
  const client = machine("client");
  const addresses = [a.address, b.address, c.address];
  const open = (options: Partial<ConnectOptions> = {}) =>
    connect({ addresses, net: client.net, clock: client.clock, random, ...options });
  const durationMs = async (work: Promise<unknown>) => {
    const sinceMs = clock.monotonicMs();
    await work;
    return clock.monotonicMs() - sinceMs;
  };
  /** Makes a node respond to requests late, and to pings immediately. */
  const slowDown = (node: FakeNode, delayMs: number) => {
    const { onExecute } = node;
    node.onInsert = ({ sequence }, stream) => {
      clock.setTimer(delayMs, () => stream.write(node.answer({ sequence })));
      return undefined;
    };
    node.onExecute = async function* (request, signal) {
      await sleep(clock, delayMs, signal);
      yield* onExecute(request, signal);
    };
  };
  return { a, b, c, client, network, clock, open, durationMs, slowDown };
}

function received(...nodes: readonly FakeNode[]) {
  return nodes.flatMap(({ inserts, statements }) => [...inserts, ...statements]);
}

describe.each(REQUESTS)("%s", (name, send) => {
  it("leaves a silent node after 2 s, as a retry with the same sequence number", async () => {
    const { a, b, c, network, open, durationMs } = await setUp();
    const session = await open();
    await send(session);
    network.cut("a", "client");
    const tookMs = await durationMs(send(session));
    expect(tookMs).toBeGreaterThanOrEqual(2000);
    expect(tookMs).toBeLessThan(2000 + USUAL_MS);
    expect(received(b, c)).toMatchObject([{ sequence: received(a)[1]?.sequence, retry: name !== "a query" }]);
    expect(await durationMs(send(session))).toBeLessThan(USUAL_MS);
  });

  it.each(["isolated", "disk-hung"])("leaves a node that reports %s, for one that is ready", async (state) => {
    const { a, b, c, open, durationMs, slowDown } = await setUp();
    const session = await open();
    a.state = state;
    b.state = state;
    slowDown(a, 60_000);
    expect(await durationMs(send(session))).toBeLessThan(1000);
    await send(session);
    expect([a, b, c].map((node) => received(node).length)).toEqual([1, 0, 2]);
  });

  it("stays at an isolated node if no other node reports that it is ready", async () => {
    const { a, b, c, clock, open, slowDown } = await setUp();
    const session = await open();
    a.state = "isolated";
    c.state = "disk-hung";
    clock.setTimer(700, () => {
      b.state = "isolated";
    });
    slowDown(a, 8000);
    await send(session);
    expect(received(b, c)).toEqual([]);
  });

  it("stays at a slow node that responds to pings", async () => {
    const { a, b, c, open, slowDown } = await setUp();
    slowDown(a, 8000);
    await send(await open());
    expect(received(a, b, c)).toHaveLength(1);
    expect(b.pings + c.pings).toBe(0);
  });

  it("waits for the only node that the client reaches", async () => {
    const { a, network, open } = await setUp();
    network.partition(["client"], ["b", "c"]);
    const session = await open({ retryTimeoutMs: 0 });
    await send(session);
    a.pauseFor(4500);
    await send(session);
    expect(received(a).map(({ retry }) => retry)).toEqual([false, false]);
  });

  it("stays if the client's own event loop was blocked during a ping", async () => {
    const { a, b, c, client, network, clock, open, slowDown } = await setUp();
    const session = await open();
    network.delay("a", "client", 300);
    slowDown(a, 6000);
    clock.setTimer(550, () => client.pauseFor(4000));
    await send(session);
    expect(received(b, c)).toEqual([]);
    expect(b.pings + c.pings).toBe(0);
  });

  it("stays if the client's uplink delays the traffic to all nodes", async () => {
    const { a, b, c, network, open } = await setUp();
    const session = await open();
    await send(session);
    for (const host of ["a", "b", "c"]) network.delay("client", host, 4000);
    await send(session);
    expect(received(a, b, c)).toHaveLength(2);
  });

  it("takes the late response of a busy node, and does not spread to a third node", async () => {
    const { a, b, c, clock, open, durationMs, slowDown } = await setUp();
    const session = await open();
    await send(session);
    a.pauseFor(4800);
    for (const node of [b, c]) slowDown(node, 60_000);
    clock.setTimer(2200, () => (received(b).length > 0 ? b : c).pauseFor(4000));
    expect(await durationMs(send(session))).toBeLessThan(4800 + USUAL_MS);
    expect(received(b, c)).toHaveLength(1);
  });
});

it.each(["OUTCOME_UNKNOWN", "OVERLOADED"])(
  "an insert at a busy node succeeds although its retry gets %s",
  async (code) => {
    const { a, b, c, open } = await setUp();
    const session = await open({ retryTimeoutMs: 1000 });
    await session.insert(ROW);
    for (const node of [b, c]) node.onInsert = ({ sequence }) => refusal(sequence, code);
    a.pauseFor(4000);
    expect(await session.insert(ROW)).toEqual({ affected: 1 });
    expect(received(b, c)).toHaveLength(1);
  },
);

it.each([
  ["NO_LEADER", "OUTCOME_UNKNOWN", 10_000],
  ["TYPE_MISMATCH", "TYPE_MISMATCH", 2000],
])("an insert that left a silent node and then gets %s fails with %s", async (refused, code, withinMs) => {
  const { b, c, network, open, durationMs } = await setUp();
  const session = await open({ retryTimeoutMs: 3000 });
  await session.insert(ROW);
  for (const node of [b, c]) node.onInsert = ({ sequence }) => refusal(sequence, refused);
  network.cut("a", "client");
  const failure = session.insert(ROW).catch((error: unknown) => error);
  expect(await durationMs(failure)).toBeLessThan(withinMs + USUAL_MS);
  expect(await failure).toMatchObject({ code });
});

it("a signal ends a request that is pending at two nodes", async () => {
  const { a, b, c, clock, open, slowDown } = await setUp();
  const session = await open();
  for (const node of [b, c]) slowDown(node, 60_000);
  a.pauseFor(4000);
  const abort = new AbortController();
  clock.setTimer(3000, () => abort.abort(new Error("enough")));
  await expect(session.execute(SELECT, { signal: abort.signal })).rejects.toThrow("enough");
  expect(received(b, c)).toHaveLength(1);
});

it("a failed node is avoided, also as a redirect target, until it reports that it is ready", async () => {
  const { a, b, network, clock, open, durationMs } = await setUp();
  a.onInsert = ({ sequence }) => ({ sequence, redirect: { nodeId: 2, address: b.address } });
  const session = await open();
  const writeFor = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      expect(await durationMs(session.insert(ROW))).toBeLessThan(USUAL_MS);
      await sleep(clock, 1000);
    }
  };
  await writeFor(2);
  network.cut("b", "client");
  await session.insert(ROW);
  await writeFor(20);
  b.state = "isolated";
  network.healAll();
  await writeFor(10);
  expect(b.inserts).toHaveLength(2);
  const { pings } = b;
  await sleep(clock, 10_000);
  expect(b.pings, "an idle session sends no pings").toBe(pings);
  b.state = "ready";
  await writeFor(2);
  expect(b.inserts).toHaveLength(3);
});

it("a failed node is used again if no other node is known to work", async () => {
  const { a, network, clock, open } = await setUp();
  network.partition(["client"], ["b", "c"]);
  const session = await open({ retryTimeoutMs: 0 });
  a.onInsert = ({ sequence }) => (sequence === 1 ? refusal(sequence, "SHUTTING_DOWN") : { sequence, affected: 1 });
  await expect(session.insert(ROW)).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
  await sleep(clock, 1100);
  expect(await session.insert(ROW)).toEqual({ affected: 1 });
});

it("a statement stays if its ping is queued behind its own upload", async () => {
  const { b, c, open, durationMs } = await setUp(10);
  const session = await open();
  expect(await durationMs(session.execute(SELECT.padEnd(45_000)))).toBeGreaterThan(4000);
  expect(received(b, c)).toEqual([]);
});

it.each(["", "/* hourly */ "])("%sSELECT INTO stays at a silent node that other requests leave", async (comment) => {
  const { a, b, c, open } = await setUp();
  const session = await open();
  a.pauseFor(4500);
  await Promise.all([
    session.execute(`${comment}SELECT s INTO root.sg.d2(s) FROM root.sg.d1`),
    session.execute(SELECT),
  ]);
  expect(received(b, c)).toMatchObject([{ sql: SELECT }]);
});

it("a half-read result continues at a node that other requests have left", async () => {
  const { a, b, c, clock, open } = await setUp();
  const column = columnFromValues(DataType.INT32, [1]);
  const batch = encodeBlock({ rows: 1, times: undefined, columns: [column] });
  a.onExecute = async function* () {
    yield* [{ header: { columns: [{ name: "s", type: "INT32" }] } }, { batch }];
    await sleep(clock, 4500);
    yield* [{ batch }, { done: {} }];
  };
  const session = await open();
  const result = await session.execute(SELECT);
  a.pauseFor(4000);
  await session.execute(SELECT);
  expect(received(b, c)).toHaveLength(1);
  expect(await result.toArray()).toHaveLength(2);
});

describe("a node that accepts the connection and then falls silent", () => {
  it("delays connect by 2 s", async () => {
    const { a, open, durationMs } = await setUp();
    a.onOpen = () => a.fallSilent();
    expect(await durationMs(open())).toBeLessThan(2000 + USUAL_MS);
    expect(a.opened).toHaveLength(1);
  });

  it("delays a redirected insert by 2 s, which is then not marked as a retry", async () => {
    const { a, b, c, open, durationMs } = await setUp();
    a.onInsert = ({ sequence }) => ({ sequence, redirect: { nodeId: 2, address: b.address } });
    b.onOpen = () => b.fallSilent();
    const session = await open();
    await session.insert(ROW);
    expect(await durationMs(session.insert(ROW))).toBeLessThan(2000 + USUAL_MS);
    expect(b.opened).toHaveLength(1);
    expect(received(a, b, c).map(({ retry }) => retry)).toEqual([false, false]);
  });
});

describe("another cluster at a node's address", () => {
  /** Makes a node belong to another cluster, which knows the session only once it is opened there. */
  function replace(node: FakeNode): number[] {
    const stored: number[] = [];
    const openedBefore = node.opened.length;
    node.welcome = { clusterUuid: "other" };
    node.onInsert = ({ sequence }) => {
      if (node.opened.length === openedBefore) return refusal(sequence, "SESSION_UNKNOWN");
      stored.push(sequence);
      return { sequence };
    };
    return stored;
  }

  async function openAtOwnCluster() {
    const { a, b, c, open } = await setUp();
    const nodes = [a, b, c].map(({ address }) => ({ address }));
    for (const node of [a, b, c]) node.welcome = { clusterUuid: "own", nodes };
    return { a, b, c, session: await open() };
  }

  it("gets no rows, even while the session's own cluster is down", async () => {
    const { a, b, c, session } = await openAtOwnCluster();
    const stored = replace(a);
    await session.insert(ROW);
    expect(stored).toEqual([]);
    await Promise.all([b.stop(), c.stop()]);
    await expect(session.insert(ROW)).rejects.toThrow();
    expect(stored).toEqual([]);
  });

  it("is used if it answers at all given addresses, as after a restore", async () => {
    const { a, b, c, session } = await openAtOwnCluster();
    const stored = [a, b, c].map(replace);
    await session.insert(ROW);
    expect(stored.flat()).toHaveLength(1);
  });
});
