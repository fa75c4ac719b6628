import { hasCode, type Net, RingtideError, sleep } from "@ringtide/common";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import {
  columnFromValues,
  DataType,
  decodePlainRows,
  encodeBlock,
  openBlock,
  timesFromNumbers,
} from "@ringtide/tsfile";
import { afterEach, describe, expect, it } from "vitest";
import { type ConnectOptions, connect, type Session, type Tablet, tabletFromArrays } from "../src/index.ts";
import { deadAddress, FakeNode, refusal } from "./fake-node.ts";
import { runUntil, virtualPorts } from "./virtual-time.ts";

const nodes: FakeNode[] = [];
const sessions: Session[] = [];

async function node(net?: Net): Promise<FakeNode> {
  const started = await new FakeNode(net).start();
  nodes.push(started);
  return started;
}

async function session(addresses: readonly string[], options: Partial<ConnectOptions> = {}) {
  const opened = await connect({
    addresses,
    requestTimeoutMs: HANG_LIMIT_MS,
    retryTimeoutMs: HANG_LIMIT_MS,
    ...options,
  });
  sessions.push(opened);
  return opened;
}

afterEach(async () => {
  await Promise.all(sessions.splice(0).map((opened) => opened.close()));
  await Promise.all(nodes.splice(0).map((started) => started.stop()));
});

function tablet(device = "root.sg.d1", value = 1): Tablet {
  return tabletFromArrays({ device, times: [1], columns: [{ name: "s", type: "DOUBLE", values: [value] }] });
}

function block(times: readonly number[]): Uint8Array {
  const column = columnFromValues(DataType.INT64, times.map(BigInt));
  return encodeBlock({ rows: times.length, times: timesFromNumbers(times), columns: [column] });
}

async function codeOf(work: Promise<unknown>): Promise<string> {
  const error = await work.then(
    () => "no error",
    (thrown: unknown) => thrown,
  );
  return error instanceof RingtideError ? error.code : String(error);
}

const header = { columns: [{ name: "root.sg.d1.s", type: "INT64" }], hasTime: true, operation: "select" };

describe("opening a session", () => {
  it("uses the first node that answers, with one session number at all nodes", async () => {
    const dead = await deadAddress();
    const [first, second] = [await node(), await node()];
    first.welcome = { nodes: [{ nodeId: 2, address: second.address }] };
    const opened = await session([dead, first.address]);
    expect(opened.cluster.clusterName).toBe("test");
    first.onInsert = (request) => refusal(request.sequence, "NO_LEADER");
    await first.stop();
    await opened.insert(tablet());
    expect(second.opened[0]?.session).toBe(first.opened[0]?.session);
    expect(second.opened[0]?.session).toBeGreaterThan(0);
  });

  it("fails with NET_UNREACHABLE when no node answers, and refuses a bad address", async () => {
    const dead = await deadAddress();
    expect(await codeOf(connect({ addresses: [dead] }))).toBe("NET_UNREACHABLE");
    expect(await codeOf(connect({ addresses: ["nowhere"] }))).toBe("CONFIG_INVALID_VALUE");
  });
});

describe("insert", () => {
  it("sends ascending sequences in order, with the number up to which all are answered", async () => {
    const home = await node();
    const opened = await session([home.address]);
    await Promise.all(Array.from({ length: 20 }, (_, i) => opened.insert(tablet("root.sg.d1", i))));
    expect(home.inserts.map((request) => request.sequence)).toEqual(Array.from({ length: 20 }, (_, i) => i + 1));
    const values = home.inserts.map((request) => {
      const bytes = request.blocks[0]?.block ?? new Uint8Array();
      return openBlock(bytes).column(0).values;
    });
    expect(values.map((column) => (column as Float64Array)[0])).toEqual(Array.from({ length: 20 }, (_, i) => i));
    await opened.insert(tablet());
    expect(home.inserts.at(-1)?.acknowledged).toBe(20);
    expect(home.inserts.every((request) => !request.retry)).toBe(true);
  });

  it("respects the window's limits for requests and bytes", async () => {
    const ports = virtualPorts();
    const home = await node(ports.net);
    const answers: (() => void)[] = [];
    home.onInsert = (request, stream) => {
      answers.push(() => stream.write(new Uint8Array([10, 2, 8, request.sequence])));
      return undefined;
    };
    const size = tablet().sizeBytes;
    home.welcome = { insertWindowRequests: 4, insertWindowBytes: size * 3 };
    const opened = await session([home.address], ports);
    const all = Array.from({ length: 10 }, () => opened.insert(tablet()));
    await runUntil(ports.clock, "the window is full", () => answers.length === 3);
    await sleep(ports.clock, 30);
    expect(answers).toHaveLength(3);
    for (let i = 0; i < 10; i++) {
      await runUntil(ports.clock, "the next insert arrives", () => answers.length > i);
      answers[i]?.();
    }
    await Promise.all(all);
  });

  it("sends a single row unencoded, and as a block to a node that does not support that", async () => {
    const [newer, older] = [await node(), await node()];
    newer.welcome = { takesPlainRows: true };
    newer.onInsert = ({ sequence }) => ({ sequence, affected: 1, redirect: { nodeId: 2, address: older.address } });
    const opened = await session([newer.address]);
    const values = Float64Array.of(1.5);
    const row = tabletFromArrays({
      device: "root.sg.d1",
      times: [1],
      columns: [{ name: "s", type: "DOUBLE", values }],
    });
    values[0] = 2; // the tablet keeps the values that it was created with
    await opened.insert(row);
    await opened.insert(row);
    const [plain, blocks] = [newer.inserts[0], older.inserts[0]];
    expect(decodePlainRows(plain?.plainRows ?? new Uint8Array())).toMatchObject([{ time: 1n, values: [1.5] }]);
    expect([plain?.blocks.length, blocks?.plainRows.length]).toEqual([0, 0]);
    expect(blocks?.blocks.map((one) => openBlock(one.block).first(0))).toEqual([1.5]);
  });

  it("gives each insert its own timeout", async () => {
    const ports = virtualPorts();
    const home = await node(ports.net);
    home.onInsert = () => undefined;
    const opened = await session([home.address], { ...ports, requestTimeoutMs: 200, retryTimeoutMs: 1 });
    const waitedMs = async (pauseMs: number) => {
      await sleep(ports.clock, pauseMs);
      const sinceMs = ports.clock.monotonicMs();
      expect(await codeOf(opened.insert(tablet()))).toBe("OUTCOME_UNKNOWN");
      return ports.clock.monotonicMs() - sinceMs;
    };
    expect(Math.min(...(await Promise.all([0, 50, 120].map(waitedMs))))).toBeGreaterThanOrEqual(200);
  });

  it("sends tablets of several devices as one request", async () => {
    const home = await node();
    const opened = await session([home.address]);
    await opened.insert(["root.sg.d1", "root.sg.d2"].map((device) => tablet(device)));
    expect(home.inserts.map(({ blocks }) => blocks.map(({ device }) => device))).toEqual([
      ["root.sg.d1", "root.sg.d2"],
    ]);
    expect(await opened.insert([])).toEqual({ affected: 0 });
  });

  it("follows the redirects of each device", async () => {
    const [first, second] = [await node(), await node()];
    const opened = await session([first.address]);
    first.onInsert = (request) => ({
      sequence: request.sequence,
      affected: 1,
      redirect: request.blocks[0]?.device === "root.sg.d2" ? { nodeId: 2, address: second.address } : undefined,
    });
    for (let i = 0; i < 3; i++) for (const device of ["root.sg.d1", "root.sg.d2"]) await opened.insert(tablet(device));
    expect(first.inserts.map((request) => request.blocks[0]?.device)).toEqual([
      "root.sg.d1",
      "root.sg.d2",
      "root.sg.d1",
      "root.sg.d1",
    ]);
    expect(second.inserts).toHaveLength(2);
  });

  it("retries an insert with the same sequence on another node when one dies", async () => {
    const [first, second] = [await node(), await node()];
    first.onInsert = () => {
      void first.stop();
      return undefined;
    };
    const opened = await session([first.address, second.address]);
    expect(await opened.insert(tablet())).toEqual({ affected: 1 });
    expect(first.inserts[0]).toMatchObject({ sequence: 1 });
    expect(second.inserts[0]).toMatchObject({ sequence: 1, retry: true, session: first.inserts[0]?.session });
  });

  it("waits for a leader, and fails with the node's error when none appears in time", async () => {
    const ports = virtualPorts();
    const home = await node(ports.net);
    let asked = 0;
    home.onInsert = (request) =>
      ++asked < 4 ? refusal(request.sequence, "NO_LEADER") : { sequence: request.sequence };
    const opened = await session([home.address], { ...ports, retryTimeoutMs: 300 });
    await opened.insert(tablet());
    expect(home.inserts.map((request) => [request.sequence, request.retry])).toEqual([
      [1, false],
      [1, true],
      [1, true],
      [1, true],
    ]);
    home.onInsert = (request) => refusal(request.sequence, "NO_LEADER");
    expect(await codeOf(opened.insert(tablet()))).toBe("NO_LEADER");
  });

  it("tries another node when a live node sees no leader", async () => {
    const [first, second] = [await node(), await node()];
    first.onInsert = (request) => refusal(request.sequence, "NO_LEADER");
    const opened = await session([first.address, second.address]);
    await opened.insert(tablet());
    expect(second.inserts).toMatchObject([{ sequence: 1, retry: true }]);
  });

  it("fails immediately when the session is closed", async () => {
    const ports = virtualPorts();
    const home = await node(ports.net);
    home.onInsert = () => undefined;
    const opened = await session([home.address], ports);
    const failure = codeOf(opened.insert(tablet()));
    await runUntil(ports.clock, "the insert arrives", () => home.inserts.length === 1);
    const startMs = ports.clock.monotonicMs();
    await opened.close();
    expect(await failure).toBe("OUTCOME_UNKNOWN");
    expect(ports.clock.monotonicMs() - startMs).toBeLessThan(3000);
    expect(await codeOf(opened.insert(tablet()))).toBe("SESSION_UNKNOWN");
  });

  it("fails with OUTCOME_UNKNOWN when a response was lost and the outcome cannot be known", async () => {
    const ports = virtualPorts();
    const home = await node(ports.net);
    home.onInsert = () => undefined;
    const opened = await session([home.address], { ...ports, requestTimeoutMs: 300, retryTimeoutMs: 900 });
    expect(await codeOf(opened.insert(tablet()))).toBe("OUTCOME_UNKNOWN");
    expect(new Set(home.inserts.map((request) => request.sequence))).toEqual(new Set([1]));
    home.onInsert = (request) => ({ sequence: request.sequence });
    await sleep(ports.clock, 1100);
    await opened.insert(tablet());
    expect(home.inserts.at(-1)).toMatchObject({ sequence: 2, acknowledged: 1, retry: false });
  });

  it("fails immediately with errors that a retry cannot fix", async () => {
    const home = await node();
    home.onInsert = (request) => refusal(request.sequence, "TYPE_MISMATCH");
    const opened = await session([home.address]);
    expect(await codeOf(opened.insert(tablet()))).toBe("TYPE_MISMATCH");
    expect(home.inserts).toHaveLength(1);
    home.welcome = { maxWriteBytes: 10 };
    const small = await session([home.address]);
    expect(await codeOf(small.insert(tablet()))).toBe("TABLET_TOO_LARGE");
    expect(home.inserts).toHaveLength(1);
  });

  it("opens the session again at a node that has forgotten it", async () => {
    const home = await node();
    const opened = await session([home.address]);
    await opened.insert(tablet());
    let forgot = false;
    home.onInsert = (request) => {
      if (forgot) return { sequence: request.sequence };
      forgot = true;
      return refusal(request.sequence, "SESSION_UNKNOWN");
    };
    await opened.insert(tablet());
    expect(home.opened).toHaveLength(2);
    expect(home.opened[1]?.session).toBe(home.opened[0]?.session);
  });

  it.each([0, 1, 3])("also opens it again after the time for retries is up, with %i other nodes", async (others) => {
    const ports = virtualPorts();
    const nodes = await Promise.all(Array.from({ length: 1 + others }, () => node(ports.net)));
    const opened = await session(
      nodes.map(({ address }) => address),
      { ...ports, retryTimeoutMs: 900 },
    );
    for (const one of nodes) one.onInsert = ({ sequence }) => refusal(sequence, "NO_LEADER");
    expect(await codeOf(opened.insert(tablet()))).toBe("NO_LEADER");
    for (const one of nodes) {
      const opensBeforeRestart = one.opened.length;
      one.onInsert = ({ sequence }, stream) => {
        if (one.opened.length > opensBeforeRestart) return { sequence, affected: 1 };
        ports.clock.setTimer(1000, () => stream.write(one.answer(refusal(sequence, "SESSION_UNKNOWN"))));
        return undefined;
      };
    }
    expect(await opened.insert(tablet())).toEqual({ affected: 1 });
  });

  it("gives up at a node that forgets the session each time", async () => {
    const home = await node();
    home.onInsert = ({ sequence }) => refusal(sequence, "SESSION_UNKNOWN");
    const opened = await session([home.address], { retryTimeoutMs: 0 });
    expect(await codeOf(opened.insert(tablet()))).toBe("SESSION_UNKNOWN");
    expect(home.inserts).toHaveLength(2);
  });
});

describe("execute", () => {
  it("returns rows and batches, times as numbers where exact, INT64 as bigint", async () => {
    const home = await node();
    home.onExecute = async function* () {
      yield { header };
      yield { batch: block([1, 2]) };
      yield { batch: block([3]) };
      yield { done: { rows: 3, served: "leader" } };
    };
    const opened = await session([home.address]);
    const result = await opened.execute("select s from root.sg.d1");
    expect(result.columns).toEqual([{ name: "root.sg.d1.s", type: "INT64" }]);
    expect(await result.toArray()).toEqual([1, 2, 3].map((time) => ({ time, values: [BigInt(time)] })));
    expect(result.served).toBe("leader");
    const sizes: number[] = [];
    for await (const batch of (await opened.execute("select s from root.sg.d1")).batches()) sizes.push(batch.rows);
    expect(sizes).toEqual([2, 1]);
    expect(home.statements.map((statement) => statement.sequence)).toEqual([0, 0]);
  });

  it("reads times that do not ascend from the first column, across eras", async () => {
    const home = await node();
    const times = [4n, 3n, 2n ** 60n, -(2n ** 62n)];
    home.onExecute = async function* () {
      yield { header: { ...header, descending: true } };
      const columns = [columnFromValues(DataType.INT64, times), columnFromValues(DataType.INT32, [40, null, 60, 62])];
      yield { batch: encodeBlock({ rows: 4, times: undefined, columns }) };
      yield { done: {} };
    };
    const opened = await session([home.address]);
    const result = await opened.execute("select s from root.sg.d1 order by time desc");
    expect(await result.toArray()).toEqual([
      { time: 4, values: [40] },
      { time: 3, values: [null] },
      { time: 2n ** 60n, values: [60] },
      { time: -(2n ** 62n), values: [62] },
    ]);
    home.onExecute = async function* () {
      yield { header };
      yield { batch: encodeBlock({ rows: 1, times: undefined, columns: [columnFromValues(DataType.TEXT, ["x"])] }) };
      yield { done: {} };
    };
    expect(await codeOf((await opened.execute("select s from root.sg.d1")).toArray())).toBe("FRAME_MALFORMED");
  });

  it("retries a write with the same sequence, and a query until its first rows arrive", async () => {
    const [first, second] = [await node(), await node()];
    first.onExecute = async function* () {
      yield { header };
      throw new RingtideError("NO_LEADER", "an election");
    };
    second.onExecute = async function* (request) {
      yield { header };
      yield { batch: block([1]) };
      if (request.sequence === 0) throw new RingtideError("NO_LEADER", "too late to hide");
      yield { done: { affected: 7 } };
    };
    const opened = await session([first.address, second.address]);
    const result = await opened.execute("select s from root.sg.d1");
    expect([first.statements.length, second.statements.length]).toEqual([1, 1]);
    expect(await codeOf(result.toArray())).toBe("NO_LEADER");
    await first.stop();
    second.onExecute = async function* () {
      yield { header: { operation: "insert" } };
      yield { done: { affected: 7 } };
    };
    const written = await opened.execute("insert into root.sg.d1(time, s) values (1, 2)");
    expect(written.affected).toBe(7);
    expect(second.statements.at(-1)?.sequence).toBe(1);
  });

  it("marks SELECT INTO as a retry only after an attempt that may have written", async () => {
    const home = await node();
    const failures = ["OVERLOADED", "NET_CLOSED"] as const;
    home.onExecute = async function* () {
      const code = failures[home.statements.length - 1];
      if (code !== undefined) throw new RingtideError(code, "not now");
      yield { header };
      yield { done: { affected: 1 } };
    };
    await (await session([home.address])).execute("select s + 1 into root.sg.d1(s) from root.sg.d1");
    expect(home.statements.map(({ retry }) => retry)).toEqual([false, false, true]);
  });

  it.each(["STATEMENT_UNKNOWN", "SESSION_UNKNOWN"] as const)("cancels without an error despite %s", async (code) => {
    const home = await node();
    home.onCancel = () => {
      throw new RingtideError(code, "the node no longer knows it");
    };
    const result = await (await session([home.address])).execute("select s from root.sg.d1");
    await result.cancel();
    expect(home.cancelled).toHaveLength(1);
  });

  it("cancels through the result and through a signal", async () => {
    const home = await node();
    let gone = 0;
    home.onExecute = async function* (_, signal) {
      signal.addEventListener("abort", () => gone++);
      yield { header };
      yield { batch: block([1]) };
      await eventually("the statement is cancelled", () => home.cancelled.length > 0 || signal.aborted);
      throw new RingtideError("QUERY_CANCELLED", "cancelled");
    };
    const opened = await session([home.address]);
    const result = await opened.execute("select s from root.sg.d1");
    const read = codeOf(result.toArray());
    await result.cancel();
    expect(await read).toBe("QUERY_CANCELLED");
    expect(home.cancelled).toEqual([home.statements[0]?.statementId]);
    home.cancelled.length = 0;
    const abort = new AbortController();
    const second = await opened.execute("select s from root.sg.d1", { signal: abort.signal });
    const reading = second.toArray().catch((error: unknown) => error);
    abort.abort(new RingtideError("QUERY_CANCELLED", "the user pressed Ctrl-C"));
    expect(hasCode(await reading, "QUERY_CANCELLED")).toBe(true);
    await eventually("the node sees that the caller is gone", () => gone > 0);
  });
});

it.each([
  ["0.5.0", false],
  ["0.6.0", true],
  ["0.10.0", true],
  ["1.0.0", true],
])("works with a node of release %s: %s", async (serverVersion, isSupported) => {
  const started = await node();
  started.welcome = { serverVersion };
  const opening = session([started.address]);
  if (isSupported) await opening;
  else await expect(opening).rejects.toMatchObject({ code: "RELEASE_TOO_OLD" });
});
