import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, operate, type QueriesReport, tabletFromArrays, type UsageReport } from "@ringtide/client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, ledAtHome, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

const DEVICES = 12;
const ROWS = 100_000;
let cluster: LocalClusterState;
let addresses: readonly string[];

beforeAll(async () => {
  // In a shared cluster, the compaction of other tests' deleted rows could flush root.small.
  cluster = await startTestCluster({ nodes: 3 });
  addresses = rpcAddresses(cluster);
  await ledAtHome(addresses);
  const session = await connect({ addresses });
  const times = Array.from({ length: ROWS }, (_, time) => time);
  const columns = [{ name: "s", type: "DOUBLE", values: times.map(Math.sin) }] as const;
  for (let device = 0; device < DEVICES; device++)
    await session.insert(tabletFromArrays({ device: `root.big.d${device}`, times, columns }));
  await session.execute("FLUSH");
  await session.execute("INSERT INTO root.small.d(time, s) VALUES (1, 1)");
  await session.close();
});

afterAll(() => endTestCluster(cluster));

async function nodetool(...args: readonly string[]): Promise<string> {
  const { host, port } = addressOf(addresses[0] ?? "");
  const { code, out, err } = await runScript("nodetool.sh", ["-h", host, "-p", String(port), ...args]);
  expect({ code, err }).toEqual({ code: 0, err: "" });
  return out;
}

/** The memory that all nodes hold for queries as replicas. */
async function bytesOnReplicas(): Promise<number> {
  let bytes = 0;
  for (const { http } of cluster.nodes) {
    const metrics = await (await fetch(`http://${http}/metrics`)).text();
    bytes += Number(/^ringtide_memory_used_bytes\{.*part="queries".*\} (\S+)$/m.exec(metrics)?.[1]);
  }
  return bytes;
}

async function opened() {
  const session = await connect({ addresses: addresses.slice(1, 2) });
  onTestFinished(() => session.close());
  return session;
}

it("SHOW USAGE and nodetool usage have the same numbers", async () => {
  const session = await opened();
  const shown = async () =>
    (await (await session.execute("SHOW USAGE")).toArray()).map(({ values }) => values.join(" "));
  await expect
    .poll(shown)
    .toEqual([expect.stringMatching(/^root.big 12 12 1200000 0 \d{7,8}$/), "root.small 1 1 1 1 0"]);
  const { storageGroups } = JSON.parse(await nodetool("usage", "--json")) as UsageReport;
  expect(storageGroups.map((row) => Object.values(row).join(" "))).toEqual(await shown());
  const text = await nodetool("usage");
  expect(text).toMatch(/root\.big .* 12 .* 12 .* 1,200,000 .* MiB/);
  expect(text).toContain("note: the size of root.small is 0");
});

it("a scan, an aggregate and a sort each show their memory, until KILL QUERY ends them", async () => {
  const session = await opened();
  const running = async () => (await operate<QueriesReport>(addressOf(addresses[0] ?? ""), { do: "queries" })).running;
  // The results are too long for the buffers of a connection, so the queries run until they are read.
  const large = [
    `SELECT ${Array.from({ length: 8 }, (_, i) => `s + ${i}`).join(", ")} FROM root.big.*`,
    "SELECT count(s), avg(s), max_value(s) FROM root.big.* GROUP BY ([0, 10000000), 1ms)",
    "SELECT s FROM root.big.* ORDER BY s LIMIT 500000 ALIGN BY DEVICE",
  ];
  const results = [];
  for (const sql of large) results.push(await (await opened()).execute(sql));
  const bytesOf = async (sql: string) => (await running()).find((query) => query.sql === sql)?.bytes ?? Number.NaN;
  for (const sql of large) await expect.poll(() => bytesOf(sql), { message: sql }).toBeGreaterThan(100_000);
  expect(await nodetool("queries")).toMatch(
    /[KM]iB, node \d, user root from 127\.0\.0\.1:\d+ \(cluster_rpc_port\)\n +SELECT/,
  );
  expect(await nodetool("queries", "--slow", "0")).toMatch(/^running queries(?!.*slow)/s);
  await expect.poll(bytesOnReplicas).toBeGreaterThan(0);
  for (const { id } of await running()) await session.execute(`KILL QUERY '${id}'`);
  await expect.poll(running).toEqual([]);
  await expect.poll(bytesOnReplicas).toBe(0);
  for (const result of results) await expect(result.toArray()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
});
