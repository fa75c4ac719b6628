import { openBlock, timeAt } from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it, onTestFinished } from "vitest";
import { connect, rawTabletFromArrays, type TabletInput, tabletFromArrays } from "../src/index.ts";
import { dateOf, ticksOf, timeIn } from "../src/time.ts";
import { FakeNode } from "./fake-node.ts";

const NANOS = { s: 10n ** 9n, ms: 10n ** 6n, us: 1000n, ns: 1n } as const;
const unit = fc.constantFrom("s", "ms", "us", "ns");
const precision = fc.constantFrom("ms", "us", "ns");
const int64 = fc.oneof(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.bigInt(-10_000_000n, 10_000_000n));

describe("a time", () => {
  it("is converted exactly, or refused", () => {
    fc.assert(
      fc.property(int64, unit, precision, (time, from, to) => {
        const nanos = time * NANOS[from];
        const exact = nanos % NANOS[to] === 0n && BigInt.asIntN(64, nanos / NANOS[to]) === nanos / NANOS[to];
        const number = Number(time);
        for (const given of Number.isSafeInteger(number) ? [time, number] : [time]) {
          if (exact) expect(BigInt(ticksOf(given, from, to))).toBe(nanos / NANOS[to]);
          else expect(() => ticksOf(given, from, to)).toThrow(/is finer than|is outside the signed 64-bit range/);
        }
        if (exact) expect(BigInt(ticksOf(timeIn(ticksOf(time, from, to), from, to), from, to))).toBe(nanos / NANOS[to]);
      }),
      { numRuns: 2000 },
    );
  });

  it("can be a Date, and comes back as one", () => {
    const date = new Date("1969-12-31T23:59:59.999Z");
    expect(ticksOf(date, "s", "us")).toBe(-1000);
    expect(dateOf(-1, "us")).toEqual(date);
    expect(dateOf(-1_000_000n, "ns")).toEqual(date);
    expect(() => dateOf(2n ** 62n, "ms")).toThrow("is outside the range of a Date");
  });

  it.each([
    [1.5, "time 1.5 ms is not an integer"],
    [2 ** 53, "time 9007199254740992 ms is not a safe integer; pass a bigint"],
    [new Date("x"), "an invalid Date is not a valid time; pass a Date, number or bigint"],
    ["2026-01-01", "'2026-01-01' is not a valid time; pass a Date, number or bigint"],
    [undefined, "undefined is not a valid time; pass a Date, number or bigint"],
  ])("is not %s", (time, message) => {
    expect(() => ticksOf(time as number, undefined, "ms")).toThrow(message);
  });
});

describe("the times of a tablet", () => {
  const rows = (rest: Pick<TabletInput, "times" | "unit" | "precision">): TabletInput => ({
    device: "root.a.d",
    columns: [{ name: "s", type: "DOUBLE", values: [1, 2] }],
    ...rest,
  });
  const dates = [new Date(1), new Date(2)];

  async function inserted(ofCluster: string, input: Parameters<Awaited<ReturnType<typeof connect>>["insert"]>[0]) {
    const node = new FakeNode();
    node.welcome = { precision: ofCluster };
    await node.start();
    const session = await connect({ addresses: [node.address] });
    onTestFinished(async () => {
      await session.close();
      await node.stop();
    });
    await session.insert(input);
    const { times } = openBlock(node.inserts[0]?.blocks[0]?.block ?? new Uint8Array()).batch();
    return times === undefined ? [] : [timeAt(times, 0), timeAt(times, 1)];
  }

  it("are converted to the cluster's precision when a plain object is inserted", async () => {
    expect(await inserted("ns", rows({ times: dates }))).toEqual([1_000_000n, 2_000_000n]);
    expect(await inserted("us", rows({ times: [3n, new Date(5)], unit: "s" }))).toEqual([5000n, 3_000_000n]);
    expect(await inserted("us", rows({ times: [3, 4] }))).toEqual([3n, 4n]);
  });

  it("record their precision, so a cluster with another precision rejects the tablet", async () => {
    expect(await inserted("ms", tabletFromArrays(rows({ times: dates })))).toEqual([1n, 2n]);
    expect(await inserted("us", tabletFromArrays(rows({ times: dates, precision: "us" })))).toEqual([1000n, 2000n]);
    for (const make of [tabletFromArrays, rawTabletFromArrays])
      await expect(inserted("us", make(rows({ times: dates })))).rejects.toThrow(
        "converted to ms, but the cluster uses us",
      );
  });
});
