/* What a cluster does with the texts that 0.6.0 has stored. `test/upgrade` has the same with nodes of that release. */

import type { MetaCommand, RunningCluster } from "@ringtide/cluster";
import { assert } from "@ringtide/common";
import { EPOCH_MS, type SimCluster } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

const query = (name: string, item: string): string =>
  `CREATE CQ ${name} BEGIN SELECT ${item} /* hot */\n  INTO root.${name}.d(n) FROM root.h.a GROUP BY time(10s) END`;
const alert = (aggregate: string): string => `CREATE ALERT runs ON root.h.a WHEN ${aggregate} = 1 OVER 1h EVERY 2s`;
const JOINT =
  "CREATE CQ joint BEGIN SELECT count(t) INTO root.joint.::(n) FROM root.h.* WHERE t > 5 GROUP BY time(10s) END";
const HELD_ALERT = "CREATE ALERT sets ON root.h.* BY TAGS(line) WHEN integral(t) < 0 OVER 1h";
const PAIRS = { title: "", kind: "plot", sql: "SELECT t * t FROM root.h.*" } as const;

function firstOf(cluster: SimCluster): RunningCluster {
  const running = cluster.node(0).node?.cluster;
  assert(running !== undefined, "the node runs");
  return running;
}

/** The commands as 0.6.0 writes them. */
function releasedCommands(created: string): readonly MetaCommand[] {
  const order = (name: string, sql: string) => ({ name, sql, dialect: "ringtide", zone: "UTC", user: "root", created });
  const panels = [{ ...PAIRS, sql: "SELECT percentile(t, 0.5) FROM root.h.a" }, PAIRS];
  const dashboard = { name: "Hall", range: { lastMs: 1000 }, panels };
  const ofIotdb = { ...order("iotdb", query("iotdb", "count_if(t > 5)").replace("time(", "(")), dialect: "iotdb-1" };
  return [
    { kind: "createContinuousQuery", order: order("runs", query("runs", "count_if(t > 5)")), salt: "" },
    {
      kind: "createContinuousQuery",
      order: order("held", query("held", "avg(locf(t)) * duration_if(t > 5)")),
      salt: "",
    },
    { kind: "createContinuousQuery", order: ofIotdb, salt: "" },
    { kind: "createAlert", order: order("runs", alert("count_if(t > 5)")), salt: "", labels: {} },
    { kind: "createAlert", order: order("sets", HELD_ALERT), salt: "", labels: {} },
    { kind: "createContinuousQuery", order: order("joint", JOINT), salt: "" },
    { kind: "createContinuousQuery", order: order("total", query("total", "sum(locf(t))")), salt: "" },
    { kind: "saveDashboard", id: "hall", revision: 0, user: "root", atMs: 1, dashboard },
  ];
}

it("runs the explicit form while the upgrade is held, and stores it once in a restored cluster", async () => {
  const at = await backingUp({ nodes: 1, flags: { hold_upgrade_at: "0.6.0" } });
  await at.cluster.run(2000);
  const held = firstOf(at.cluster);
  for (const command of releasedCommands(String(held.time.nowTicks())))
    await at.during(held.coordinator.writeMeta(undefined, command));
  const texts = held.metaState.scheduledQueries.map(({ order }) => order.sql);
  const now = Math.floor(EPOCH_MS + at.cluster.world.nowMs);
  await at.sql(`INSERT INTO root.h.a(time, t) VALUES (${now}, 6), (${now + 1}, 7), (${now + 2}, 8)`);
  await at.sql(`INSERT INTO root.h.b(time, t) VALUES (${now}, 9), (${now + 1}, 0), (${now + 2}, 0)`);
  await at.cluster.run(30_000);

  expect(await at.rows("SELECT max(n) FROM root.runs.d")).toEqual(["1"]);
  expect(await at.rows("SELECT max(n) FROM root.joint.*")).toEqual(["1 1"]);
  expect(await at.rows("SELECT sum(n) FROM root.total.d")).toEqual(["21"]);
  const firing = await at.rows("SHOW FIRING ALERTS");
  expect(firing).toEqual([expect.stringContaining("count_if(t > 5) = 1")]);
  expect(held.metaState.scheduledQueries.map(({ order }) => order.sql)).toEqual(texts);
  const changed = async () => (await at.remarks())?.filter(({ remark }) => remark === "statement-changed");
  expect((await changed())?.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^continuous query held of user root .* avg is now weighted by time/),
    expect.stringMatching(/^alert sets of user root .* each device by itself/),
    expect.stringMatching(/^panel 2 of the dashboard 'Hall' of user root .* several devices/),
  ]);
  for (const sql of [query("rows", "count_if(t > 5)"), HELD_ALERT.replace("ALERT", "OR REPLACE ALERT")])
    expect(await refusal(at.sql(sql))).toMatch(/^UNSUPPORTED: .* 0.6.0 reads differently.* holds the upgrade/);
  await at.sql(query("same", "count_if(t > 5, 2)"));
  expect(JSON.stringify([held.metaState.scheduledQueries, held.metaState.dashboards.list])).not.toContain("sqlVersion");

  await at.backUp();
  const restored = await at.restored(1, undefined, { hold_upgrade_at: "none" });
  await restored.run(10_000);
  const { metaState } = firstOf(restored);
  const own = await at.connect(restored);
  expect(metaState.scheduledQueries.map(({ order }) => [order.sql, order.sqlVersion, order.changes])).toEqual([
    [query("runs", "count_if(t > 5, 1)"), 7, undefined],
    [texts[1], 7, ["locf"]],
    [texts[2], undefined, undefined],
    [alert("count_if(t > 5, 1)"), 7, undefined],
    [HELD_ALERT, 7, ["tagSets"]],
    [JOINT.replace("WHERE t", "WHERE root.h.*.t"), 7, undefined],
    [query("total", "sum(locf(t))").replace("GROUP", "WHERE t IS NOT NULL GROUP"), 7, undefined],
    [query("same", "count_if(t > 5, 2)"), 7, undefined],
  ]);
  expect(await own.rows("SHOW FIRING ALERTS")).toEqual(firing);
  expect(metaState.dashboards.list).toMatchObject([
    {
      dashboard: { panels: [{ sql: "SELECT percentile(t, 'percent'='0.5') FROM root.h.a" }, PAIRS] },
      changes: [{ panel: 2, change: "devices" }],
    },
  ]);

  await own.sql(query("rows", "count_if(t > 5)"), HELD_ALERT.replace("ALERT", "OR REPLACE ALERT"), "DROP CQ held");
  await restored.run(10_000);
  expect(metaState.continuousQueries.at(-1)?.order.sql).toBe(query("rows", "count_if(t > 5)"));
  expect(metaState.scheduledQueries.flatMap(({ order }) => order.changes ?? [])).toEqual([]);
});
