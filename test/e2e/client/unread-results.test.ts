import { readdirSync, readlinkSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Result, type Session, tabletFromArrays } from "@ringtide/client";
import { checksSpeed, eventually, letTimePass } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RawClient } from "../../support/bad-input/raw-client.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { leaveInHeader } from "../../support/leaving-client.ts";

/* Tests clients that run queries and do not read the results, on a node with default settings. */
const WIDE_COLUMNS = 4000;
/** More rows than a node and a connection buffer for a client that does not read. */
const LONG_ROWS = 1_000_000;
const LONG = "SELECT s FROM root.long.d";

let state: LocalClusterState;
let address = "";
let session: Session;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  address = rpcAddresses(state)[0] ?? "";
  session = await connect({ addresses: [address] });
});

async function writeLong(): Promise<void> {
  const rows = 100_000;
  for (let from = 0; from < LONG_ROWS; from += rows) {
    const times = Float64Array.from({ length: rows }, (_, i) => from + i);
    const values = times.map((time) => Math.sin(time));
    await session.insert(
      tabletFromArrays({ device: "root.long.d", times, columns: [{ name: "s", type: "DOUBLE", values }] }),
    );
  }
}

afterAll(async () => {
  await session.close();
  await endTestCluster(state);
});

/** Data files that the node has open, including deleted ones. */
function openDataFiles(): string[] {
  const directory = `/proc/${state.nodes[0]?.pid}/fd`;
  return readdirSync(directory)
    .map((fd) => {
      try {
        return readlinkSync(`${directory}/${fd}`);
      } catch {
        return ""; // closed in the meantime
      }
    })
    .filter((path) => path.includes(".tsfile"));
}

describe.runIf(process.platform === "linux")("a client that cancels while a wide result's header is sent", () => {
  it("leaves nothing open", async () => {
    for (const time of [1, 2]) {
      await session.execute(`INSERT INTO root.wide.d(time, s) VALUES (${time}, 1)`);
      await session.execute("FLUSH");
    }
    const columns = new Array(WIDE_COLUMNS).fill("s").join(", ");
    const raw = await RawClient.open(addressOf(address));
    for (let i = 0; i < 5; i++)
      await leaveInHeader(addressOf(address), raw.session, `SELECT ${columns} FROM root.wide.d`);
    raw.close();
    await session.execute("FULL MERGE");
    await eventually("one file is open: the two that it was made of are closed", async () => {
      const [file, ...others] = openDataFiles();
      return others.length === 0 && file?.endsWith(".tsfile") === true;
    });
  });
});

describe("results that a client has stopped reading", () => {
  beforeAll(writeLong);

  it("block no other query, and resume when their client does", async () => {
    const reader = await connect({ addresses: [address] });
    const results = await Promise.all(Array.from({ length: 40 }, () => reader.execute(LONG)));
    expect(await (await session.execute("SELECT count(s) FROM root.long.d")).toArray()).toMatchObject([
      { values: [BigInt(LONG_ROWS)] },
    ]);
    let rows = 0;
    for await (const batch of results[0]?.batches() ?? []) rows += batch.rows;
    expect(rows).toBe(LONG_ROWS);
    await reader.close();
  });

  it("can be read in concurrent loops that run further queries", async () => {
    const loop = async () => {
      let rows = 0;
      for await (const { rows: some } of (await session.execute(LONG)).batches()) {
        rows += some;
        expect(await (await session.execute("SELECT LAST s FROM root.long.d")).toArray()).toHaveLength(1);
      }
      return rows;
    };
    expect(await Promise.all(Array.from({ length: 6 }, loop))).toEqual(new Array(6).fill(LONG_ROWS));
  });

  it("stay within query memory: further queries get OVERLOADED until they are read or canceled", async () => {
    const rows = 4000;
    const times = Float64Array.from({ length: rows }, (_, i) => i);
    const columns = [{ name: "s", type: "DOUBLE" as const, values: times.map(Math.sin) }];
    for (let d = 0; d < 600; d += 50)
      await session.insert(
        Array.from({ length: 50 }, (_, i) => tabletFromArrays({ device: `root.each.d${d + i}`, times, columns })),
      );
    await session.execute("FLUSH");
    const reader = await connect({ addresses: [address], retryTimeoutMs: 1 });
    const begun: Result[] = [];
    const begin = async () => {
      for (let i = 0; i < 60; i++) begun.push(await reader.execute("SELECT s FROM root.each.*"));
    };
    await expect(begin()).rejects.toMatchObject({ code: "OVERLOADED" });
    expect(begun.length).toBeGreaterThan(2);
    await Promise.all(begun.map((result) => result.cancel()));
    await reader.close();
    expect(await (await session.execute("SELECT count(s) FROM root.each.d7")).toArray()).toMatchObject([
      { values: [BigInt(rows)] },
    ]);
  });

  it.runIf(checksSpeed)("are complete even if their client pauses longer than the query timeout", async () => {
    // Only the node's own work counts toward the timeout, and it needs a small part of this.
    const timeoutMs = 10_000;
    const result = await session.execute(LONG, { timeoutMs });
    await letTimePass(timeoutMs + 2000);
    let rows = 0;
    for await (const batch of result.batches()) rows += batch.rows;
    expect(rows).toBe(LONG_ROWS);
  });
});
