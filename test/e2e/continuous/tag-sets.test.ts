import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { amount } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, urlOf } from "../http/support.ts";

let cluster: LocalClusterState;
let session: Session;

beforeAll(async () => {
  cluster = await sharedCluster();
  session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
});

afterAll(() => session.close());

/** Repeats a write after 503, as senders do. */
async function write(db: string, lines: readonly string[]): Promise<void> {
  const url = `${urlOf(cluster, "influx")}/write?db=${db}&precision=s`;
  await expect.poll(async () => (await send(url, lines.join("\n"))).status).toBe(204);
}

async function rows(sql: string): Promise<unknown[][]> {
  return (await (await session.execute(sql, { consistency: "strong" })).toArray()).map(({ values }) => [...values]);
}

it("a continuous query condenses a fleet by host into a retention policy that InfluxQL reads", async () => {
  const now = Math.floor(Date.now() / 1000);
  const cores = ["cpu=0,host=web1 idle=10", "cpu=1,host=web1 idle=20", "cpu=0,host=10.0.0.7\\ b idle=5"];
  // Rows of the future keep every run supplied, however slow the machine is.
  await write(
    "fleet",
    cores.flatMap((core) => Array.from({ length: 600 }, (_, i) => `cpu,${core} ${now + i}`)),
  );
  await session.execute(`CREATE CQ by_host BEGIN
    SELECT avg(idle) INTO root.fleet/year.cpu(idle) FROM root.fleet.cpu.** GROUP BY time(1s) ALIGN BY TAGS(host) END`);
  const statement = encodeURIComponent("SELECT max(idle) FROM year.cpu GROUP BY *");
  const read = async () => {
    const { text } = await send(`${urlOf(cluster, "influx", 2)}/query?db=fleet&q=${statement}`);
    const { results } = JSON.parse(text) as { results: { series?: { tags: object; values: unknown[][] }[] }[] };
    return results[0]?.series?.map(({ tags, values }) => [tags, values[0]?.[1]]);
  };
  await expect.poll(read).toEqual([
    [{ host: "10.0.0.7 b" }, 5],
    [{ host: "web1" }, 15],
  ]);
  await session.execute("DROP CQ by_host");
});

it("SELECT INTO writes many tag sets, and reports them in one row per column", async () => {
  const hosts = amount(2500, 100_000);
  for (let from = 0; from < hosts; from += 2500)
    await write(
      "many",
      Array.from({ length: 2500 }, (_, i) => `cpu,cpu=0,host=h${from + i} idle=${from + i} 60`),
    );
  const into = "SELECT avg(idle) INTO root.many_1h.cpu(idle) FROM root.many.cpu.** WHERE time >= 0 AND time < 3600000";
  const [report] = await rows(`${into} GROUP BY time(1h) ALIGN BY TAGS(host)`);
  expect(report?.map(String)).toEqual(["avg(idle)", "root.many_1h.cpu.host:*.idle", `${hosts}`, `${hosts}`]);
  expect(await rows("SELECT sum(idle) FROM root.many_1h.cpu.** ALIGN BY TAGS()")).toEqual([
    [(hosts * (hosts - 1)) / 2],
  ]);
  expect(await rows("SELECT idle FROM root.many_1h.cpu.host:h2222")).toEqual([[2222]]);
});
