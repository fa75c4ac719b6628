import { type Compute, createInlineCompute, RingtideError, sleep, type TaskPorts, utf8Bytes } from "@ringtide/common";
import type { Caller } from "@ringtide/session";
import { beforeAll, expect, it } from "vitest";
import { BodyWrite } from "../src/lines/body.ts";
import { ExportFile } from "../src/lines/export-file.ts";
import { NameCache } from "../src/lines/name-cache.ts";
import { PARSE_PIECE, type parseOnThread } from "../src/lines/parse-task.ts";
import { RecentLines } from "../src/lines/recent-lines.ts";
import type { Report } from "../src/lines/report.ts";
import { BatchWriter } from "../src/rows/batch-writer.ts";
import type { ParsedRows } from "../src/rows/parsed-rows.ts";
import { TestNode } from "./mqtt/support.ts";

/** Bodies of several pieces, with and without threads. Input and output are cloned as for a real thread. */

/** A piece on a thread has this size, and four pieces on the event loop. */
const PIECE_BYTES = 1024 * 1024;
/** A comment that is as long as a piece, so the lines before and after it are in different pieces. */
const GAP = `#${"-".repeat(PIECE_BYTES)}`;

let node: TestNode;
let caller: Caller;
let inline: Compute;
beforeAll(async () => {
  node = await TestNode.start();
  const serving = node.host.serving();
  const logIn = serving.sessions.logIn({ user: "root", password: "root", from: "client:1", endpoint: "influx" });
  caller = { node: serving, principal: await node.run(logIn) };
  inline = createInlineCompute({} as TaskPorts);
  // The first task loads its module, which takes real time.
  const settings = { unit: "ns", precision: "ms", salt: 0, now: 0n } as const;
  const file = new ExportFile("db", "");
  await inline.run(PARSE_PIECE, {
    settings,
    line: 1,
    file,
    bytes: new Uint8Array(0),
    isLast: true,
    maxBatchBytes: 2 ** 20,
    cacheBytes: 2 ** 20,
    paths: { receiver: 0, newSender: 0 },
  });
});

/** A port of the node, which writes requests to one database. */
class Port {
  tasks = 0;
  /** The number of the task whose thread dies. */
  fatalTask = 0;
  /** How long each task waits for a thread. */
  queueMs = 1;
  /** How long each task runs. */
  delayMs = 0;
  /** The number of the task whose output is lost, although its thread lives on. */
  lostTask = 0;
  caller = caller;
  /** The number of paths that each task has sent to the event loop. */
  readonly sentPaths: number[] = [];
  readonly signals: (AbortSignal | undefined)[] = [];
  writer = new BatchWriter(node.host, "line");
  readonly #database: string;
  readonly #hasThreads: boolean;
  readonly #cache = new NameCache();
  readonly #recent = new RecentLines();

  constructor(database: string, hasThreads: boolean) {
    this.#database = database;
    this.#hasThreads = hasThreads;
  }

  write(lines: readonly string[]): Promise<Report> {
    const compute: Compute = {
      run: async (task, input, options) => {
        this.signals.push(options?.signal);
        await sleep(node.host.clock, this.queueMs);
        if (++this.tasks === this.fatalTask) throw new RingtideError("INTERNAL", "the worker thread ended");
        const output = await inline.run(task, input, options);
        await sleep(node.host.clock, this.delayMs);
        if (this.tasks === this.lostTask) throw new RingtideError("INTERNAL", "the output could not be cloned");
        this.sentPaths.push((output as ReturnType<typeof parseOnThread>).update.paths.length);
        return output;
      },
      close: () => inline.close(),
    };
    const host = { ...node.host, writeThreads: this.#hasThreads ? { count: 2, compute } : undefined };
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield utf8Bytes(lines.join("\n"));
    }
    const parts = { host, cache: this.#cache, recentLines: () => this.#recent, writer: this.writer };
    return node.run(new BodyWrite(parts, this.caller, new ExportFile(this.#database, ""), "ns").run(chunks()));
  }
}

const MODES = [
  ["loop", false],
  ["pool", true],
] as const;

it("gives the same responses, counters and points with and without threads", async () => {
  const requests = [
    ["early v=1 5000001"],
    [
      "# DDL",
      GAP,
      "CREATE DATABASE db WITH NAME autogen",
      "# DML",
      'm,t=a s="first",b=true,i=-7i,time=1 1000000',
      "m,t=b v=1,v=2 2000001",
      "bad line",
      GAP,
      'm,t=a s="second \\" é",b=f,i=9223372036854775807i 3000000',
      "m,t=b v=3 2000002",
      "early v=2 5000002",
      "m,t=c u=18446744073709551615u,w=0.1 4000000",
      "# CONTEXT-RETENTION-POLICY:year",
      GAP,
      "m v=4 6000000",
      'm s="not closed',
    ],
  ];
  const outcomes = [];
  for (const [name, hasThreads] of MODES) {
    const port = new Port(name, hasThreads);
    node.counts.clear();
    const reports = [];
    for (const lines of requests) reports.push(await port.write(lines));
    expect(port.tasks).toBe(hasThreads ? 4 : 0);
    const points = [await node.points(`root.${name}`), await node.points(`root.${name}/year`)];
    // Threads divide a body into more batches, and each batch gives its own example of a refused line.
    node.counts.delete("writes");
    node.examples.delete("REQUEST_INVALID");
    const texts = JSON.stringify([reports, [...node.examples]]).replaceAll(name, "db");
    const lost = reports[1]?.first.map(({ origin, code }) => [origin, code]);
    outcomes.push({ texts, lost, counts: Object.fromEntries(node.counts), points });
  }
  expect(outcomes[1]).toEqual(outcomes[0]);
  expect(outcomes[0]).toMatchObject({
    lost: [
      [7, "REQUEST_INVALID"],
      [10, "timeCollided"],
      [12, "VALUE_OUT_OF_RANGE"],
      [16, "REQUEST_INVALID"],
    ],
    counts: { timeCollided: 2, timeTruncated: 4, fieldRenamed: 1, valueSkipped: 1 },
    points: [
      {
        "m.t:a.s": [
          [1, "first"],
          [3, 'second " é'],
        ],
      },
      { "m.v": [[6, 4]] },
    ],
  });
});

it.each(MODES)("keeps a string whose line break ends a piece (%s)", async (name, hasThreads) => {
  const start = 'cut s="before';
  const lines = [`#${"-".repeat(PIECE_BYTES - start.length - 3)}`, start, "evil v=1 1000000", 'after" 1000000', "bad"];
  expect(lines.join("\n").indexOf("evil")).toBe(PIECE_BYTES);
  const report = await new Port(`${name}_cut`, hasThreads).write(lines);
  expect(report).toMatchObject({ points: 1, badLines: 1, first: [{ origin: 5 }] });
  expect(await node.values(`root.${name}_cut`)).toEqual({ "cut.s": ["before\nevil v=1 1000000\nafter"] });
});

it.each(MODES)("writes the batches of a body in order, although the first is slow (%s)", async (name, hasThreads) => {
  const batches: number[] = [];
  class SlowStart extends BatchWriter {
    override get maxBatchBytes(): number {
      return 128_000;
    }

    override async write(as: Caller, batch: ParsedRows): ReturnType<BatchWriter["write"]> {
      if (batches.push(batch.rows) === 1) await sleep(node.host.clock, 1000);
      return super.write(as, batch);
    }
  }
  const port = new Port(`${name}_order`, hasThreads);
  port.writer = new SlowStart(node.host, "line");
  await port.write([...Array<string>(1000).fill("m v=1 1000000"), GAP, "m v=2 1000000"]);
  await node.run(sleep(node.host.clock, 2000));
  expect(batches).toEqual([1000, 1]);
  expect(await node.values(`root.${name}_order`)).toEqual({ "m.v": [2] });
});

it.each([1, 2])("fails a request if the thread of piece %d dies, and takes it again", async (fatalTask) => {
  const port = new Port(`dead${fatalTask}`, true);
  const lines = ["m v=1 1000000", GAP, "m v=2 2000000"];
  port.fatalTask = fatalTask;
  node.counts.clear();
  await expect(port.write(lines)).rejects.toMatchObject({ code: "INTERNAL" });
  expect(node.counts.get("written")).toBeUndefined();
  expect(await port.write(lines)).toMatchObject({ points: 2, badLines: 0 });
  expect(await node.values(`root.dead${fatalTask}`)).toEqual({ "m.v": [1, 2] });
});

it("ends a thread's batch at its size limit, however short the lines are", async () => {
  const sizes: number[] = [];
  class Small extends BatchWriter {
    override get maxBatchBytes(): number {
      return 2 ** 21;
    }

    override write(as: Caller, batch: ParsedRows): ReturnType<BatchWriter["write"]> {
      sizes.push(batch.sizeBytes);
      return super.write(as, batch);
    }
  }
  const port = new Port("short", true);
  port.writer = new Small(node.host, "line");
  const lines = Array.from({ length: 100_000 }, (_, i) => (i % 10 === 9 ? "bad" : "m v=1"));
  expect(await port.write(lines)).toMatchObject({ points: 90_000, badLines: 10_000 });
  expect(Math.max(...sizes)).toBeLessThan(port.writer.maxBatchBytes + 1000);
});

it.each(MODES)("counts no collision with a refused line of an earlier piece (%s)", async (name, hasThreads) => {
  const port = new Port(`${name}_refused`, hasThreads);
  await port.write(["m v=1 1000000"]);
  node.counts.clear();
  const report = await port.write(['m v="text" 2000001', GAP, "m v=2 2000002"]);
  expect(report).toMatchObject({ points: 1, badLines: 1 });
  expect(node.counts.get("timeCollided")).toBeUndefined();
});

it.each(MODES)("skips any line that 0.4.0 could skip, and gives up at a longer one (%s)", async (name, hasThreads) => {
  const lines = (length: number) => ["m v=1 1000000", "x".repeat(length), "m v=2 2000000"];
  const port = new Port(`${name}_long`, hasThreads);
  expect(await port.write(lines(4.25 * PIECE_BYTES))).toMatchObject({ points: 2, badLines: 1 });
  await expect(port.write(lines(4.25 * PIECE_BYTES + 1))).rejects.toMatchObject({ code: "TABLET_TOO_LARGE" });
});

it("cancels the queued task of a request that has timed out", async () => {
  const port = new Port("queued", true);
  port.queueMs = 5000;
  await expect(port.write([GAP, "m v=1"])).rejects.toMatchObject({ code: "WRITE_TIMEOUT" });
  expect(port.signals.map((signal) => signal?.aborted)).toEqual([true]);
});

/** A comment that makes a body large enough for a thread. */
const PADDING = `#${"-".repeat(100_000)}`;

it("sends a path to the event loop once, and finds its device after it was dropped", async () => {
  const port = new Port("numbered", true);
  for (const time of [1, 2]) await port.write([PADDING, `a v=1 ${time}000000`, `b v=2 ${time}000000`]);
  await node.sql("DELETE TIMESERIES root.numbered.a.v");
  for (const time of [3, 4]) await port.write([PADDING, `c v=3 ${time}000000`, `a v="new" ${time}000000`]);
  expect(port.sentPaths).toEqual([2, 0, 1, 0]);
  expect(await node.values("root.numbered")).toEqual({ "a.v": ["new", "new"], "b.v": [2, 2], "c.v": [3, 3] });
});

it("checks the privileges on a path that another user's request has numbered", async () => {
  const port = new Port("guarded", true);
  for (const time of [1, 2]) await port.write([PADDING, `hers v=1 ${time}000000`, `other v=1 ${time}000000`]);
  await node.sql("CREATE USER anna 'first password'");
  await node.sql("GRANT USER anna PRIVILEGES INSERT_TIMESERIES ON root.guarded.hers");
  const logIn = { user: "anna", password: "first password", from: "client:2", endpoint: "influx" } as const;
  port.caller = { node: caller.node, principal: await node.run(caller.node.sessions.logIn(logIn)) };
  const report = await port.write([PADDING, "hers v=2 3000000", "other v=2 3000000"]);
  expect(report).toMatchObject({ points: 1, first: [{ origin: 3, code: "NO_PERMISSION" }] });
  expect(port.sentPaths).toEqual([2, 0, 0]);
  expect(await node.values("root.guarded")).toEqual({ "hers.v": [1, 1, 2], "other.v": [1, 1] });
});

it("keeps the numbers from a task whose request has timed out", async () => {
  const port = new Port("late", true);
  port.delayMs = 5000;
  await expect(port.write([PADDING, "a v=1 1000000"])).rejects.toMatchObject({ code: "WRITE_TIMEOUT" });
  await node.run(sleep(node.host.clock, 5000));
  port.delayMs = 0;
  await port.write([PADDING, "b v=2 1000000", "a v=1 1000000"]);
  expect(port.sentPaths).toEqual([1, 1]);
  expect(await node.values("root.late")).toEqual({ "a.v": [1], "b.v": [2] });
});

it("writes no row to another path after the output of a task was lost", async () => {
  const port = new Port("lost", true);
  port.lostTask = 2;
  const lines = [PADDING, "b v=2 1000000", "c v=3 1000000"];
  await port.write([PADDING, "a v=1 1000000"]);
  await expect(port.write(lines.slice(0, 2))).rejects.toMatchObject({ code: "INTERNAL" });
  await expect(port.write(lines)).rejects.toMatchObject({ code: "INTERNAL" });
  expect(await port.write(lines)).toMatchObject({ points: 2 });
  expect(await node.values("root.lost")).toEqual({ "a.v": [1], "b.v": [2], "c.v": [3] });
});

it.each(MODES)("reads nothing of an earlier body whose memory it reuses (%s)", async (name, hasThreads) => {
  const lines = (field: string, count: number) =>
    Array.from({ length: count }, (_, i) => `m ${field}=1 ${i + 1}000000`);
  const [first, second] = [`${name}_first`, `${name}_second`].map((database) => new Port(database, hasThreads));
  expect(await first?.write([PADDING, PADDING, ...lines("a", 500)])).toMatchObject({ points: 500, badLines: 0 });
  expect(await second?.write([PADDING, PADDING, ...lines("b", 2)])).toMatchObject({ points: 2, badLines: 0 });
  expect(await node.values(`root.${name}_second`)).toEqual({ "m.b": [1, 1] });
});
