import { tabletFromArrays } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import { SimCluster } from "../src/index.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

const COLUMNS = [
  { name: "d", type: "DATE", values: ["2026-12-31"] },
  { name: "s", type: "STRING", values: ["a"] },
  { name: "t", type: "TIMESTAMP", values: [7n] },
] as const;
const BLOB = [{ name: "b", type: "BLOB", values: [Uint8Array.of(0xff)] }] as const;

it.each(["0.1.0", "0.2.0"] as const)("the later types wait for the last node of %s", async (release) => {
  const cluster = new SimCluster({ seed: 1 });
  const last = cluster.node(2);
  last.release = release;
  await cluster.form();
  const run = <T>(work: Promise<T>) => cluster.runFor(work, 60_000);
  const { session } = await run(cluster.connect({ addresses: [clientAddress(cluster.node(0).name)] }));
  const insert = (device: string, columns: typeof COLUMNS | typeof BLOB) =>
    run(session.insert(tabletFromArrays({ device, times: [1n], columns }), { aligned: true }));
  const rows = async (sql: string) =>
    (await run(session.execute(sql).then((result) => result.toArray()))).map(({ values }) => values);
  const typesOf = async (device: string) => (await rows(`SHOW TIMESERIES ${device}`)).map((row) => row[3]);

  await insert("root.a.early", COLUMNS);
  await run(session.execute("INSERT INTO root.a.early(time, s) VALUES (2, '2026-12-31')"));
  expect(await typesOf("root.a.early")).toEqual(["INT32", "TEXT", "INT64"]);
  expect(await rows("SELECT s FROM root.a.early WHERE s = '2026-12-31'")).toEqual([["2026-12-31"]]);

  // The error names an unreachable node just like one with an older release.
  last.kill();
  const refused = `UNSUPPORTED: series can be STRING, BLOB, DATE or TIMESTAMP once all nodes have version .*: node \\d+ does not answer`;
  for (const sql of [
    ...["STRING", "BLOB", "DATE", "TIMESTAMP"].map((type) => `CREATE TIMESERIES root.b.d.s ${type}`),
    "INSERT INTO root.b.d(time, b) VALUES (1, X'FF')",
  ])
    expect(await refusal(run(session.execute(sql))), sql).toMatch(new RegExp(refused));
  expect(await refusal(insert("root.b.d", BLOB))).toMatch(new RegExp(refused));

  last.start();
  const isNew = () =>
    cluster.nodes.every(({ node }) => node?.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  await cluster.runUntil(isNew, 60_000, "all know that all are updated");
  expect(await rows("SHOW STORAGE GROUP")).toEqual([["root.a"]]);
  for (const device of ["root.a.early", "root.a.late"]) {
    await insert(device, COLUMNS);
    await insert(device, BLOB);
  }
  expect(await typesOf("root.a.early")).toEqual(["BLOB", "INT32", "TEXT", "INT64"]);
  expect(await typesOf("root.a.late")).toEqual(["BLOB", "DATE", "STRING", "TIMESTAMP"]);
  expect((await rows("SHOW DEVICES DETAILS")).map((row) => String(row[1]))).toEqual(["false", "true"]);
});
