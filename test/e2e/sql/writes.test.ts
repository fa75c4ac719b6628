import type { LocalClusterState } from "@ringtide/cli";
import { connect, rawTabletFromArrays, type Session, tabletFromArrays } from "@ringtide/client";
import { RingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/*
 * Statements and tablets must write exactly what was meant, or be refused. Runs on a cluster of three nodes, and on one
 * cluster for each finer precision.
 */
const PRECISIONS = ["ms", "us", "ns"] as const;
type Precision = (typeof PRECISIONS)[number];

const ownClusters: LocalClusterState[] = [];
const sessions = new Map<Precision, readonly Session[]>();

beforeAll(async () => {
  for (const precision of PRECISIONS) {
    const isDefault = precision === "ms";
    const flags = { timestamp_precision: precision };
    const state = isDefault ? await sharedCluster() : await startTestCluster({ nodes: 1, flags });
    if (!isDefault) ownClusters.push(state);
    const opened = await Promise.all(rpcAddresses(state).map((address) => connect({ addresses: [address] })));
    sessions.set(precision, opened);
    await haveNewestVersion(opened);
  }
});

afterAll(async () => {
  for (const session of [...sessions.values()].flat()) await session.close();
  for (const state of ownClusters) await endTestCluster(state);
});

/**
 * Waits until all nodes know that the cluster uses its newest version. Until then, a new cluster behaves like the first
 * release: a TEXT series rejects numbers, or stores them rounded.
 */
async function haveNewestVersion(nodes: readonly Session[]): Promise<void> {
  await nodes[0]?.execute("CREATE TIMESERIES root.start.d.s TEXT");
  for (const node of nodes)
    await eventually("the cluster has its newest version", async () => {
      try {
        await node.execute("INSERT INTO root.start.d(time, s) VALUES (1, 1.50)");
      } catch (error) {
        if (error instanceof RingtideError && error.code === "TYPE_MISMATCH") return false;
        throw error;
      }
      return (await read(node, "SELECT s FROM root.start.d"))[0]?.[1] === "1.50";
    });
}

const of = (precision: Precision): readonly Session[] => sessions.get(precision) ?? [];
const first = (precision: Precision = "ms"): Session => of(precision)[0] as Session;

async function read(session: Session, sql: string): Promise<unknown[][]> {
  const rows: unknown[][] = [];
  for await (const { time, values } of await session.execute(sql))
    rows.push(time === undefined ? [...values] : [time, ...values]);
  return rows;
}

const refusal = (code: string, message: RegExp) =>
  expect.objectContaining({ code, message: expect.stringMatching(message) });

describe("an integer", () => {
  it("is rejected if its series would round it, with the type to use instead, and leaves nothing behind", async () => {
    const insert = "INSERT INTO root.serials.d(time, serial) VALUES (2, 9007199254740993)";
    await expect(first().execute(insert)).rejects.toEqual(
      refusal("VALUE_OUT_OF_RANGE", /root\.serials\.d\.serial.*INT64/),
    );
    expect(await read(first(), "SHOW STORAGE GROUP")).not.toContainEqual(["root.serials"]);
    await first().execute("CREATE TIMESERIES root.serials.d.serial INT64");
    await first().execute(insert);
    expect(await read(first(), "SELECT serial FROM root.serials.d")).toEqual([[2, 9007199254740993n]]);
    await first().execute("CREATE TIMESERIES root.serials.d.f FLOAT");
    for (const number of ["16777217", "16777217.5"])
      await expect(first().execute(`INSERT INTO root.serials.d(time, f) VALUES (3, ${number})`)).rejects.toEqual(
        refusal("VALUE_OUT_OF_RANGE", /DOUBLE/),
      );
    await first().execute("INSERT INTO root.serials.d(time, f) VALUES (3, 16777216), (4, 0.1)");
    expect(await read(first(), "SELECT f FROM root.serials.d")).toEqual([
      [3, 16777216],
      [4, Math.fround(0.1)],
    ]);
  });

  it("is rejected in a tablet whose type differs from its series", async () => {
    await first().execute("INSERT INTO root.serials.other(time, s) VALUES (1, 0.5)");
    const columns = [{ name: "s", type: "INT64", values: [9007199254740993n] }] as const;
    const tablet = tabletFromArrays({ device: "root.serials.other", times: [2], columns });
    await expect(first().insert(tablet)).rejects.toEqual(refusal("TYPE_MISMATCH", /DOUBLE.*INT64/));
  });

  it("is rejected if the tablet's own type would round it", () => {
    const columns = [{ name: "f", type: "FLOAT", values: [0.1, 16777217] }] as const;
    for (const make of [tabletFromArrays, rawTabletFromArrays])
      expect(() => make({ device: "root.serials.d", times: [1, 2], columns })).toThrow(
        refusal("VALUE_OUT_OF_RANGE", /DOUBLE/),
      );
  });
});

describe("rows without a time", () => {
  it.each(PRECISIONS)("are all stored, however many arrive concurrently: %s", async (precision) => {
    const through = of(precision);
    const inserts = Array.from({ length: 500 }, (_, i) =>
      (through[i % through.length] as Session).execute(`INSERT INTO root.now.d(v) VALUES (${i})`),
    );
    await Promise.all(inserts);
    const rows = await read(first(precision), "SELECT v FROM root.now.d");
    expect(new Set(rows.map(([, value]) => value)).size).toBe(500);
  });

  it.each(["us", "ns"] as const)("and now() have the cluster's timestamp precision: %s", async (precision) => {
    const ticksPerMs = precision === "us" ? 1000n : 1_000_000n;
    for (let i = 0; i < 20; i++)
      await first(precision).execute(`INSERT INTO root.now.fine(time, v) VALUES (now(), ${i})`);
    const times = (await read(first(precision), "SELECT v FROM root.now.fine")).map(([time]) => BigInt(time as number));
    expect(times).toHaveLength(20);
    expect(times.filter((time) => time % ticksPerMs === 0n).length).toBeLessThan(20);
    expect(Math.abs(Date.now() - Number((times[0] as bigint) / ticksPerMs))).toBeLessThan(600_000);
  });

  it("may be several in one statement", async () => {
    await first().execute("INSERT INTO root.now.several(v) VALUES (1), (2), (3)");
    expect((await read(first(), "SELECT v FROM root.now.several")).map(([, value]) => value)).toEqual([1, 2, 3]);
  });
});

describe("a time in a finer unit than the cluster's", () => {
  const MICROS = 1_600_000_000_000_000;

  it("is rejected with the likely cause, in statements and tablets", async () => {
    const late = refusal("TIME_OUT_OF_RANGE", /microseconds.*uses milliseconds/);
    const rows = {
      device: "root.late.d",
      times: [MICROS],
      columns: [{ name: "s", type: "INT32", values: [1] }],
    } as const;
    await expect(first().execute(`INSERT INTO root.late.d(time, s) VALUES (${MICROS}, 1)`)).rejects.toEqual(
      refusal("TIME_OUT_OF_RANGE", /looks like microseconds.*counts milliseconds/),
    );
    await expect(first().execute(`INSERT INTO root.late.d(time, s) VALUES (+${MICROS}, 1)`)).rejects.toEqual(late);
    await expect(first().insert(tabletFromArrays(rows))).rejects.toEqual(late);
    await expect(first().insert(rawTabletFromArrays(rows))).rejects.toEqual(late);
    expect(await read(first(), "SHOW STORAGE GROUP")).not.toContainEqual(["root.late"]);
    await first("us").insert(tabletFromArrays(rows));
    await expect(first("us").execute(`INSERT INTO root.late.d(time, s) VALUES (+${MICROS}000, 1)`)).rejects.toEqual(
      refusal("TIME_OUT_OF_RANGE", /nanoseconds.*uses microseconds/),
    );
    await first("ns").execute("INSERT INTO root.late.d(time, s) VALUES (9223372036854775807, 1)");
  });

  it("may be the upper bound of a query or deletion, with a plus sign", async () => {
    await first().execute("INSERT INTO root.ranges.d(time, s) VALUES (1, 1), (2, 2)");
    expect(await read(first(), `SELECT s FROM root.ranges.d WHERE time >= 2 AND time < +${MICROS}`)).toEqual([[2, 2]]);
    await first().execute(`DELETE FROM root.ranges.d.s WHERE time >= 2 AND time <= +${MICROS}`);
    expect(await read(first(), "SELECT s FROM root.ranges.d")).toEqual([[1, 1]]);
  });
});

describe("a path that is a series and a device", () => {
  const DEVICES = Array.from({ length: 8 }, (_, i) => `root.nested.d${i}`);

  it.each(["ms", "us"] as const)("is accepted, whichever groups hold its devices: %s", async (precision) => {
    const session = first(precision);
    for (const device of DEVICES) {
      await session.execute(`CREATE TIMESERIES ${device}.s DOUBLE`);
      await session.execute(`CREATE TIMESERIES ${device}.s.t DOUBLE`);
      await session.execute(`INSERT INTO ${device}(time, s) VALUES (1, 1), (2, 2)`);
      await session.execute(`INSERT INTO ${device}.s(time, t, u) VALUES (1, 3, 4)`);
      await session.execute(`INSERT INTO ${device}.s.u(time, v) VALUES (1, 5)`);
      const shown = await read(session, `SHOW TIMESERIES ${device}`);
      expect(shown.map(([path]) => path)).toEqual(["s", "s.t", "s.u", "s.u.v"].map((name) => `${device}.${name}`));
      expect(await read(session, `SHOW DEVICES ${device}`)).toEqual([[device], [`${device}.s`], [`${device}.s.u`]]);
      expect(await read(session, `SHOW CHILD PATHS ${device}`)).toEqual([[`${device}.s`]]);
      expect(await read(session, `COUNT TIMESERIES ${device}`)).toEqual([[4]]);
      expect(await read(session, `SELECT s, s.t, s.u, s.u.v FROM ${device}`)).toEqual([
        [1, 1, 3, 4, 5],
        [2, 2, null, null, null],
      ]);
      await session.execute(`DELETE FROM ${device}.s.u WHERE time = 1`);
      expect(await read(session, `SELECT s, s.t FROM ${device}`)).toEqual([
        [1, 1, 3],
        [2, 2, null],
      ]);
      await session.execute(`DELETE TIMESERIES ${device}.s.t`);
      expect(await read(session, `SELECT s FROM ${device}`)).toEqual([
        [1, 1],
        [2, 2],
      ]);
    }
  });
});

describe("a value of a different type than its series", () => {
  it("is stored as typed in a TEXT series, and 0 and 1 are false and true in a BOOLEAN series", async () => {
    await first().execute("CREATE TIMESERIES root.kinds.d.t TEXT");
    await first().execute("CREATE TIMESERIES root.kinds.d.b BOOLEAN");
    await first().execute("INSERT INTO root.kinds.d(time, t, b) VALUES (1, 1.50, 0), (2, true, 1), (3, -007, true)");
    expect(await read(first(), "SELECT t, b FROM root.kinds.d")).toEqual([
      [1, "1.50", false],
      [2, "true", true],
      [3, "-007", true],
    ]);
    await expect(first().execute("INSERT INTO root.kinds.d(time, b) VALUES (1, 2)")).rejects.toEqual(
      refusal("TYPE_MISMATCH", /BOOLEAN/),
    );
  });
});
