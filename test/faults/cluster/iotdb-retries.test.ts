import { addNode, type LocalClusterState } from "@ringtide/cli";
import { afterEach, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { pauseBriefly } from "../../support/writers.ts";

/** IoTDB clients do not retry after a transient error, so the node must retry for them or their rows are lost. */

let state: LocalClusterState | undefined;
afterEach(() => endTestCluster(state));

const MIB = 1024 * 1024;

function clientsOf(
  { nodes }: LocalClusterState,
  count: number,
  endpoint: "iotdb" | "rpc" = "iotdb",
): Promise<readonly IotdbClient[]> {
  const addresses = nodes.map((node) => node[endpoint] ?? "");
  return Promise.all(
    Array.from({ length: count }, (_, i) => IotdbClient.connect(addresses[i % addresses.length] ?? "", "V_0_13")),
  );
}

/** Creates a tablet with one column of distinct DOUBLEs, and timestamps starting at `first`. */
function tablet(device: string, first: number, rows: number) {
  const times = new DataView(new ArrayBuffer(8 * rows));
  const values = new DataView(new ArrayBuffer(8 * rows));
  for (let i = 0; i < rows; i++) {
    times.setBigInt64(8 * i, BigInt(first + i));
    values.setFloat64(8 * i, Math.sin(first + i));
  }
  const bytes = (view: DataView) => new Uint8Array(view.buffer);
  return { device, measurements: ["s"], types: [4], rows, times: bytes(times), values: bytes(values) };
}

/** Counts the occurrences of each outcome. */
function counted(outcomes: readonly string[]): Readonly<Record<string, number>> {
  return Object.fromEntries(
    Array.from(
      Map.groupBy(outcomes, (one) => one),
      ([one, all]) => [one, all.length],
    ),
  );
}

describe("an IoTDB client loses no rows", { timeout: 300_000 }, () => {
  it("while memtable memory is exhausted", async () => {
    const flags = {
      memory_budget_bytes: String(64 * MIB),
      memtable_memory_percent: "10",
      query_memory_bytes: String(8 * MIB),
    };
    state = await startTestCluster({ nodes: 1, flags });
    const rows = 60_000;
    const clients = await clientsOf(state, 8);
    const outcomes: string[] = [];
    await Promise.all(
      clients.map(async (client, i) => {
        for (let lot = 0; lot < 12; lot++) {
          const { code } = await client.call("insertTablet", { request: tablet(`root.full.d${i}`, lot * rows, rows) });
          outcomes.push(String(code));
        }
      }),
    );
    expect(counted(outcomes)).toEqual({ 200: 96 });
    for (const client of clients) client.close();
  });

  it.each(["iotdb", "rpc"] as const)("while its user is at the statement limit, on the %s port", async (endpoint) => {
    state = await startTestCluster({ nodes: 1, flags: { max_statements_per_user: "2" } });
    const clients = await clientsOf(state, 8, endpoint);
    const outcomes = await Promise.all(
      clients.flatMap(async (client, i) => {
        const { code } = await client.call("insertTablet", { request: tablet(`root.many.d${i}`, 0, 1000) });
        const { status } = await client.execute(`INSERT INTO root.many.d${i}(time, s) VALUES (2000, 1)`);
        const { status: asked } = await client.execute(`SELECT count(s) FROM root.many.d${i}`);
        return `${code} ${status.code} ${asked.code}`;
      }),
    );
    expect(counted(outcomes)).toEqual({ "200 200 200": 8 });
    for (const client of clients) client.close();
  });

  it("while its storage group is being deleted", async () => {
    state = await startTestCluster();
    const [deleter, ...writers] = await clientsOf(state, 4);
    const outcomes: string[] = [];
    let isOver = false;
    const writing = writers.map(async (client, i) => {
      for (let time = 0; !isOver; time++) {
        const sql = `INSERT INTO root.again.d${i}(time, s) VALUES (${time}, 1)`;
        const { status } = await client.execute(sql);
        outcomes.push(`${status.code} ${status.code === 200 ? "" : status.message}`);
      }
    });
    for (let i = 0; i < 30; i++) await deleter?.execute("DELETE STORAGE GROUP root.again");
    isOver = true;
    await Promise.all(writing);
    expect(counted(outcomes)).toEqual({ "200 ": outcomes.length });
    for (const client of [deleter, ...writers]) client?.close();
  });

  it("while a node joins", async () => {
    state = await startTestCluster();
    const clients = await clientsOf(state, 6);
    for (let i = 0; i < 40; i++) await clients[0]?.call("insertTablet", { request: tablet(`root.join.d${i}`, 0, 100) });
    const outcomes: string[] = [];
    let isOver = false;
    const asking = clients.map(async (client, i) => {
      for (let lot = 1; !isOver; lot++) {
        const { status, rows } = await client.execute("SELECT count(s) FROM root.join.** GROUP BY LEVEL = 1");
        outcomes.push(`query ${status.code} ${status.code === 200 ? (rows?.values.length ?? 0) : status.message}`);
        const written = await client.call("insertTablet", { request: tablet(`root.joined.d${i}`, lot * 10, 10) });
        outcomes.push(`write ${written.code} ${written.message}`);
        await pauseBriefly();
      }
    });
    state = await addNode(state.directory);
    isOver = true;
    await Promise.all(asking);
    const half = outcomes.length / 2;
    expect(counted(outcomes)).toEqual({ "query 200 1": half, "write 200 ": half });
    for (const client of clients) client.close();
  });
});
