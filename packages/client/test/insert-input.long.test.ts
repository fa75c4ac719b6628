import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connect, rawTabletFromArrays, type Session, tabletFromArrays } from "../src/index.ts";
import { FakeNode } from "./fake-node.ts";

const node = new FakeNode();
let session: Session;

beforeAll(async () => {
  node.welcome = { ...node.welcome, maxWriteBytes: 16 * 1024 * 1024 };
  await node.start();
  session = await connect({ addresses: [node.address] });
});

afterAll(async () => {
  await session.close();
  await node.stop();
});

const rows = (value: unknown, type: "DOUBLE" | "TEXT" = "DOUBLE") => ({
  device: "root.sg.d1",
  times: [1],
  columns: [{ name: "s", type, values: [value as number] }],
});

describe("insert", () => {
  it("accepts plain objects, tablets, and lists of both", async () => {
    const all = [rows(1), tabletFromArrays(rows(2)), rawTabletFromArrays(rows(3))];
    for (const one of all) await session.insert(one);
    await session.insert(all);
    expect(node.inserts.map(({ blocks, raw }) => [blocks.length, raw.length])).toEqual([
      [1, 0],
      [1, 0],
      [0, 1],
      [2, 1],
    ]);
  });

  it.each([
    undefined,
    null,
    "root.sg.d1",
    {},
    { device: "root.sg.d1", rows: [[1, 2]] },
    { device: "root.sg.d1", timestamps: [1], columns: [] },
    { device: "root.sg.d1", times: 1, columns: [{ name: "s", type: "DOUBLE", values: [1] }] },
    { device: "root.sg.d1", times: [1], columns: { s: [1] } },
    { device: "root.sg.d1", times: [1], columns: [{ name: "s", values: [1] }] },
    { device: "root.sg.d1", times: [1], columns: [{ name: "s", type: "DOUBLE", values: 1 }] },
    [[]],
    new Map(),
  ])("rejects malformed input: %j", async (given) => {
    const sent = node.inserts.length;
    await expect(session.insert(given as never)).rejects.toMatchObject({
      code: "TABLET_SHAPE",
      message: expect.stringContaining("{ device, times, columns:") as string,
    });
    expect(node.inserts.length).toBe(sent);
  });

  it("names the column, size and limit when a text is too long", async () => {
    for (const make of [tabletFromArrays, rawTabletFromArrays])
      await expect(session.insert(make(rows("x".repeat(17_000_000), "TEXT")))).rejects.toMatchObject({
        code: "TABLET_TOO_LARGE",
        message: expect.stringMatching(/^root\.sg\.d1\.s: a text of 17000000 bytes .* 5592405 /) as string,
      });
    await expect(session.insert(rows("x".repeat(6_000_000), "TEXT"))).rejects.toThrow(/a text of 6000000 bytes/);
    const many = { ...rows(0), times: Array.from({ length: 3_000_000 }, (_, i) => i) };
    const values = many.times.map(Math.sin);
    await expect(session.insert({ ...many, columns: [{ name: "s", type: "DOUBLE", values }] })).rejects.toThrow(
      /^a write of \d+ bytes exceeds raft_log_buffer_size \(16777216\): send fewer rows per write$/,
    );
  });
});
