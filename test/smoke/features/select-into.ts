import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function selectIntoScenarios(cluster: LocalCluster): void {
  it("writes the rows of a query to other series", async () => {
    const db = await cluster.connect();
    await db.run("INSERT INTO root.downsampled.raw(time, s) VALUES (1, 1), (2, 3), (11, 10)");
    const into = "SELECT avg(s) INTO root.downsampled.mean(s) FROM root.downsampled.raw GROUP BY ([0, 30), 10ms)";
    expect(await db.rows(into)).toEqual([["avg(root.downsampled.raw.s)", "root.downsampled.mean.s", 2n]]);
    expect(await db.rows("SELECT s FROM root.downsampled.mean")).toEqual([
      [0, 2],
      [10, 10],
    ]);
  });

  it("runs a continuous query periodically, until it is dropped", async () => {
    const db = await cluster.connect();
    const copied = async () => (await db.rows("SELECT * FROM root.continuous.copy")).map(([, value]) => value);
    const body = "SELECT s * 2 INTO root.continuous.copy(s) FROM root.continuous.raw";
    await db.run("INSERT INTO root.continuous.raw(time, s) VALUES (now() - 2d, 1), (now() - 2h, 2)");
    await db.run(`CREATE CONTINUOUS QUERY doubled RESAMPLE EVERY 1s RANGE 1d BEGIN ${body} END`);
    await expect.poll(copied).toEqual([4]);
    await db.run("INSERT INTO root.continuous.raw(time, s) VALUES (now() - 1h, 3)");
    await expect.poll(copied).toEqual([4, 6]);
    await db.run("DROP CONTINUOUS QUERY doubled");
    expect(await db.rows("SHOW CONTINUOUS QUERIES")).toEqual([]);
  });
}
