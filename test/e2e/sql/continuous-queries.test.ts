import type { LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { beforeAll, expect, it } from "vitest";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await sharedCluster();
});

async function clientOf(release: string) {
  const client = await IotdbClient.connect(cluster.nodes[0]?.iotdb ?? "", release);
  const status = async (sql: string) => (await client.execute(sql)).status;
  const writes = (from: string, columns: readonly string[]) =>
    eventually(`${from} is written`, async () => {
      const answer = await client.execute(`SELECT ** FROM ${from}`);
      return answer.columns?.toSorted().join() === columns.join();
    });
  const texts = async (sql: string) => {
    const { columns, rows } = await client.execute(sql);
    return { columns, values: rows?.values.map((bytes) => Buffer.from(bytes).subarray(4).toString()) };
  };
  return { status, writes, texts, close: () => client.close() };
}

it("a client of IoTDB 0.13 has continuous queries as its release has them", async () => {
  const client = await clientOf("V_0_13");
  for (const device of ["wf1.wt1", "wf1.wt2", "wf2.wt1"])
    await client.status(`INSERT INTO root.ln.${device}(time, t) VALUES (1, 1)`);
  const create = `CREATE CONTINUOUS QUERY cq1 RESAMPLE EVERY 1s FOR 2s BEGIN
    SELECT count(t) INTO root.ln_cq.\${2}.n FROM root.ln.*.* GROUP BY time(1s), level=2 END`;
  expect(await client.status(create)).toMatchObject({ code: 200 });
  expect(await client.status(create)).toMatchObject({ code: 300 });
  await client.writes("root.ln_cq", ["root.ln_cq.wf1.n", "root.ln_cq.wf2.n"]);
  expect((await client.texts("SHOW CQS")).values?.slice(4)).toEqual([
    "select count(t) from root.ln.*.* group by ([now() - 2s, now()), 1s), level = 2",
    `root.ln_cq.\${2}.n`,
  ]);
  expect(await client.status("DROP CONTINUOUS QUERY cq1")).toMatchObject({ code: 200 });
  client.close();
});

it("a client of IoTDB 1.x has continuous queries as its release has them", async () => {
  const client = await clientOf("V_1_0");
  await client.status("INSERT INTO root.sg.d(time, s) VALUES (1, 1)");
  const body = "BEGIN SELECT count(s) INTO root.sg_cq.d(n) FROM root.sg.d GROUP BY(1s) END";
  const create = `CREATE CQ cq2 RESAMPLE EVERY 1s BOUNDARY 0 RANGE 3s, 1s TIMEOUT POLICY DISCARD ${body}`;
  expect(await client.status(create)).toMatchObject({ code: 200 });
  expect(await client.status(create)).toMatchObject({ code: 1402, message: "CQ cq2 has already been created." });
  expect(await client.status(`CREATE CQ cq3 RESAMPLE EVERY 10ms ${body}`)).toMatchObject({
    code: 701,
    message: expect.stringContaining("CQ: Every interval [10] should not be lower"),
  });
  await client.writes("root.sg_cq", ["root.sg_cq.d.n"]);
  expect(await client.texts("SHOW CQS")).toEqual({
    columns: ["CQId", "Query", "State"],
    values: ["cq2", create, "ACTIVE"],
  });
  expect(await client.status("DROP CQ cq2")).toMatchObject({ code: 200 });
  expect(await client.status("DROP CQ cq2")).toMatchObject({ code: 1400, message: "CQ cq2 doesn't exist." });
  client.close();
});
