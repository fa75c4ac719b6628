import { expect, it, onTestFinished } from "vitest";
import { startGateway, textRows } from "../../e2e/tables/support.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function tablesScenarios(cluster: LocalCluster): void {
  // A query on the catalog would start PGlite, which takes seconds.
  it("joins series with a CSV file for a PostgreSQL client", async () => {
    const sql = await cluster.connect();
    await sql.run("INSERT INTO root.joins.pumps.pump:p1(time, flow) VALUES (1, 1.5), (2, 3.5)");
    const gateway = await startGateway(cluster.addresses, { files: { "assets.csv": "pump,maker\np1,Acme\n" } });
    onTestFinished(() => gateway.stop());
    const join = "SELECT maker, avg(flow) FROM joins.pumps JOIN files.assets USING (pump) GROUP BY maker";
    expect(await textRows(await gateway.connect(), join)).toEqual([["Acme", "2.5"]]);
  });
}
