import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { encodeItems, type ImportItem } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { chunkOf, compressedChunk, greet, rowsOf, Sender, syncConnection } from "../../support/sync-client.ts";

let state: LocalClusterState;
let session: Session;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 2, replicas: 1 });
  session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
});
afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
});

function connection(user: string, password: string, node = 0) {
  const made = syncConnection(addressOf(state.nodes[node]?.sync ?? ""), user, password);
  onTestFinished(() => made.close());
  return made;
}

/** Registers the current test's change feed with the cluster, and opens a stream as `user`. */
async function sender(user = "root", password = "root", node = 0, targetPath = "root"): Promise<Sender> {
  await greet(connection("root", "root", node), { feed: feeds, targetPath });
  return new Sender(connection(user, password, node));
}

let feeds = 100;
/** Returns a change range of the current feed. Each test uses a new feed. */
function range(index: number, done = 0) {
  const feedPosition = (at: number) => (at === 0 ? null : { index: at, name: at * 7 });
  return { feed: feeds, group: 1, done: feedPosition(done), end: feedPosition(index), cut: 5 };
}

async function rows(sql: string): Promise<unknown[]> {
  return (await (await session.execute(sql)).toArray()).map(({ time, values }) => [Number(time), ...values]);
}

const at = (minor: number, major = 2 ** 33) => ({ major, minor });

it("applies deletions, series and rows in order, and a retry changes nothing", async () => {
  feeds++;
  const device = "root.order.d1";
  await session.execute(`INSERT INTO ${device}(time, old) VALUES (1, 1)`);
  const items: readonly (readonly ImportItem[])[] = [
    [
      {
        ...{ kind: "deletion", place: at(1, 0), device, measurements: ["old"], dropsSeries: false },
        ...{ from: 0n, to: 10n },
      },
    ],
    [
      {
        ...{ kind: "series", place: at(1, 2), device, measurements: ["s"], path: `${device}.s` },
        ...{ type: DataType.INT32, encoding: "", compression: "" },
      },
    ],
    [rowsOf(at(1), device, [1n, 2n], { s: ["INT32", [10, 20]] })],
    [
      rowsOf(at(2), device, [3n], { s: ["INT32", [30]] }),
      rowsOf(at(1, 2 ** 34), "root.order.d2", [1n], { s: ["TEXT", ["x"]] }),
    ],
  ];
  const chunks = await Promise.all(items.map(compressedChunk));
  for (const node of [0, 1]) {
    const from = await sender("root", "root", node);
    const answers = await Promise.all([from.range(range(50)), ...chunks.map((chunk) => from.part({ chunk }))]);
    expect(answers.map(({ error }) => error)).toEqual([null, null, null, null, null]);
    expect(answers.reduce((sum, { affected }) => sum + affected, 0)).toBe(node === 0 ? 6 : 0);
    from.end();
    expect(await from.closed).toBeUndefined();
    // A change made directly in the target cluster survives when the sync client resends the range.
    if (node === 0) await session.execute(`DELETE FROM ${device}.s WHERE time <= 1`);
    expect(await rows(`SELECT s, old FROM ${device}`)).toEqual(
      [
        [1, 10, null],
        [2, 20, null],
        [3, 30, null],
      ].slice(1),
    );
  }
});

it("rejects a corrupted or invalid chunk, and all chunks that follow it", async () => {
  feeds++;
  const from = await sender("root", "root", 0, "root.bad");
  const good = (minor: number) => [rowsOf(at(minor), "root.bad.d", [BigInt(minor)], { s: ["DOUBLE", [minor]] })];
  const bytes = encodeItems(good(2));
  const flipped = (i: number) => bytes.map((byte, k) => (k === i ? byte ^ 1 : byte));
  const block = bytes.length - 20;
  const wrong = [
    [{ ...chunkOf(bytes), items: flipped(block) }, "FRAME_MALFORMED", "checksum"],
    [chunkOf(flipped(block)), "BLOCK_MALFORMED", ""],
    [chunkOf(bytes.subarray(0, 40)), "FRAME_MALFORMED", ""],
    [{ ...chunkOf(bytes), decompressedBytes: 100 }, "FRAME_MALFORMED", ""],
    [{ ...(await compressedChunk(good(2))), decompressedBytes: 2 ** 31 }, "FRAME_MALFORMED", "the limit is"],
    [chunkOf(encodeItems([])), "FRAME_MALFORMED", "without items"],
    [chunkOf(encodeItems(good(1))), "FRAME_MALFORMED", "item position"],
    [chunkOf(encodeItems([rowsOf(at(2), "root.elsewhere", [1n], { s: ["DOUBLE", [1]] })])), "PATH_INVALID", "below"],
  ] as const;
  for (const [chunk, code, part] of wrong) {
    const begun = from.range({ ...range(50), targetPath: "root.bad" });
    const first = from.items(good(1));
    const second = from.part({ chunk });
    const third = from.items(good(3));
    expect([(await begun).error, (await first).error]).toEqual([null, null]);
    expect((await second).error).toMatchObject({ code, message: expect.stringContaining(part) as string });
    expect((await third).error?.code).toBe(code);
    expect(await rows("SELECT s FROM root.bad.d")).toEqual([[1, 1]]);
  }
});

it("widens columns where that is lossless, skips the others, and reports them once", async () => {
  feeds++;
  for (const [name, type] of Object.entries({ long: "INT64", real: "DOUBLE", exact: "DOUBLE", flag: "BOOLEAN" }))
    await session.execute(`CREATE TIMESERIES root.types.d.${name} WITH DATATYPE=${type}`);
  const from = await sender();
  const item = (minor: number) =>
    rowsOf(at(minor), "root.types.d", [BigInt(minor)], {
      ...{
        long: ["INT32", [minor]],
        real: ["FLOAT", [0.5]],
        exact: ["INT64", [minor === 1 ? 2n ** 53n + 1n : 1n]],
        flag: ["INT32", [1]],
      },
      fine: ["TEXT", ["x"]],
    });
  await from.range(range(50));
  const { error, refused } = await from.items([item(1)]);
  expect(error).toBeNull();
  expect(refused.map(({ path, reason }) => [path, reason])).toEqual([
    [
      "root.types.d.exact",
      "it is DOUBLE on the target, but INT64 on the source: integers beyond ±2^53 would be rounded",
    ],
    ["root.types.d.flag", "it is BOOLEAN on the target, but INT32 on the source"],
  ]);
  expect((await from.items([item(2)])).refused).toEqual([]);
  expect(await rows("SELECT long, real, exact, flag, fine FROM root.types.d")).toEqual([
    [1, 1n, 0.5, null, null, "x"],
    [2, 2n, 0.5, 1, null, "x"],
  ]);
});

it("reports a skipped column again when its chunk is resent", async () => {
  feeds++;
  await session.execute("CREATE TIMESERIES root.again.d.flag WITH DATATYPE=BOOLEAN");
  const item = rowsOf(at(1), "root.again.d", [1n], { flag: ["INT32", [1]], fine: ["TEXT", ["x"]] });
  for (const affected of [1, 0]) {
    const from = await sender();
    await from.range(range(50));
    const refused = [{ path: "root.again.d.flag" }];
    expect(await from.items([item])).toMatchObject({ error: null, affected, refused });
    if (affected > 0) await session.execute("INSERT INTO root.again.d(time, fine) VALUES (1, 'y')");
  }
  expect(await rows("SELECT flag, fine FROM root.again.d")).toEqual([[1, null, "y"]]);
});

it("skips series and rows that the target cannot store, and accepts the rest", async () => {
  feeds++;
  await session.execute("CREATE STORAGE GROUP root.deep.below");
  const from = await sender();
  const values = { s: ["DOUBLE", [1]] } as const;
  const late = 253_402_300_800_000n;
  const long = `root.rest.${"x".repeat(16_380)}`;
  await from.range(range(50));
  const { error, refused } = await from.items([
    rowsOf(at(1), "root.rest.a", [1n], values),
    rowsOf(at(2), long, [1n], values),
    rowsOf(at(3), "root.deep.other", [1n], values),
    rowsOf(at(4), "root.rest.b", [1n, 2n, late], { s: ["DOUBLE", [1, 2, 3]] }),
    rowsOf(at(5), "root.rest.c", [late], values),
    rowsOf(at(6), "root.rest.d", [1n], values),
  ]);
  expect(error).toBeNull();
  expect(refused.map(({ path }) => path).sort()).toEqual([
    "root.deep.other",
    "root.rest.b",
    "root.rest.c",
    `${long}.s`,
  ]);
  expect(await rows("SELECT s FROM root.rest.*")).toEqual([
    [1, 1, 1, 1],
    [2, null, 2, null],
  ]);
});

it("rejects a source that is a clone of another one, or was rolled back", async () => {
  feeds++;
  const from = await sender();
  const rowsAt = (minor: number) => [rowsOf(at(minor), "root.copy.d", [BigInt(minor)], { s: ["DOUBLE", [minor]] })];
  for (const [end, done] of [
    [50, 0],
    [60, 50],
  ] as const) {
    expect((await from.range(range(end, done))).error).toBeNull();
    expect((await from.items(rowsAt(end))).error).toBeNull();
  }
  const ranges = [range(70, 50), range(50, 0), range(70), { ...range(60, 50), end: { index: 60, name: 1 } }];
  for (const other of ranges) {
    const refused = from.range(other);
    const following = from.items(rowsAt(99));
    expect((await refused).error?.code).toBe("SOURCE_MISMATCH");
    expect((await following).error?.code).toBe("SOURCE_MISMATCH");
  }
  expect((await from.range(range(70, 60))).error).toBeNull();
  expect(await rows("SELECT s FROM root.copy.d")).toEqual([
    [50, 50],
    [60, 60],
  ]);
});

it("checks privileges during a stream, and closes malformed streams", async () => {
  feeds++;
  await session.execute("CREATE USER edge 'edge-7'");
  await session.execute("GRANT USER edge PRIVILEGES INSERT_TIMESERIES, CREATE_TIMESERIES ON root.f7");
  const item = (device: string, minor: number) => rowsOf(at(minor), device, [1n], { s: ["DOUBLE", [1]] });
  const stranger = await sender("edge", "wrong", 0, "root.f7");
  stranger.range(range(50)).catch(() => undefined);
  expect(await stranger.closed).toMatchObject({ code: "UNAUTHENTICATED" });
  const from = await sender("edge", "edge-7", 0, "root.f7");
  expect((await from.range(range(50))).error?.code).toBe("NO_PERMISSION");
  // Not even root may send a source's feed to a different target path.
  const other = await sender("root", "root", 0, "root.f7");
  expect((await other.range({ ...range(50), targetPath: "root.f8" })).error?.code).toBe("SOURCE_MISMATCH");
  await expect(greet(connection("root", "root"), { feed: feeds, targetPath: "root.f8" })).rejects.toMatchObject({
    code: "SOURCE_MISMATCH",
  });
  expect((await from.range({ ...range(50), targetPath: "root.f7" })).error).toBeNull();
  expect((await from.items([item("root.f7.d", 1)])).error).toBeNull();
  const device = "root.f7.d";
  const deletion = { kind: "deletion", place: at(2), device, measurements: ["s"], dropsSeries: true } as const;
  expect((await from.items([{ ...deletion, from: 0n, to: 9n }])).error).toMatchObject({
    code: "NO_PERMISSION",
    message: expect.stringContaining("DELETE_TIMESERIES") as string,
  });
  await session.execute("ALTER USER edge SET PASSWORD 'edge-8'");
  expect((await from.range({ ...range(50), targetPath: "root.f7" })).error?.code).toBe("UNAUTHENTICATED");
  for (const part of [{}, { chunk: chunkOf(encodeItems([item("root.f7.d", 1)])) }, { range: {} }]) {
    const confused = await sender("edge", "edge-8", 0, "root.f7");
    confused.part(part).catch(() => undefined);
    expect(await confused.closed).toMatchObject({ code: "FRAME_MALFORMED" });
  }
});

it("refuses a range of a sync client from before 0.6.0", async () => {
  const refused = new Sender(connection("root", "root", 0)).range({ ...range(5), protocol: 3 });
  await expect(refused).rejects.toMatchObject({ code: "UNSUPPORTED", message: expect.stringContaining("upgrade") });
});
