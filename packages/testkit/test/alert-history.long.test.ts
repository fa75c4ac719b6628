import { expect, it } from "vitest";
import { alerting } from "./support/alerting.ts";

type Site = Awaited<ReturnType<typeof alerting>>;

const HOT = "CREATE ALERT hot ON root.p.* WHEN last_value(t) > 90 OVER 4s EVERY 2s NOTIFY ops";
const HISTORY = "SHOW ALERT HISTORY";
const replacing = (sql: string) => sql.replace("CREATE", "CREATE OR REPLACE");

/** Oldest first. */
async function outcomes(at: Site): Promise<string[]> {
  const { rows } = await at.execute(HISTORY);
  return rows.map(({ reason, delivery }) => `${reason ?? "firing"}, ${delivery}`).reverse();
}

it("lists the episodes that the receiver got, also after a restart and the loss of a node", async () => {
  const at = await alerting({ nodes: 3 });
  await at.sql(HOT);
  await at.measure(95, 20, 97);
  const { rows, notes } = await at.execute(HISTORY);
  const oven = { name: "hot", instance: "root.p.oven", delivery: "delivered" };
  expect(notes).toBe("");
  expect(rows).toMatchObject([
    { ...oven, values: "last_value(t) = 97", end: null, reason: null },
    { ...oven, values: "last_value(t) = 95", "end values": "last_value(t) = 20", reason: "resolved" },
  ]);
  const iso = (column: string) => new Date(String(rows[1]?.[column])).toISOString();
  expect(at.hook.messages[1]).toMatchObject({ startsAt: iso("start"), endsAt: iso("end") });
  await at.restart(1000);
  at.cluster.node(0).kill();
  await at.cluster.run(10_000);
  expect((await at.execute(`${HISTORY} hot`)).rows).toEqual(rows);
  expect((await at.execute(`${HISTORY} LIMIT 1`)).rows).toEqual(rows.slice(0, 1));
  expect(await at.execute(`${HISTORY} 'limit' LIMIT 1`)).toEqual({
    rows: [],
    notes: expect.stringContaining("no alert limit"),
  });
});

it("says why episodes ended, and which were not delivered", async () => {
  const at = await alerting();
  await at.sql(HOT);
  at.hook.status = 503;
  await at.measure(95, 20, 95);
  await at.sql("DELETE TIMESERIES root.p.oven.t");
  await at.cluster.run(3000);
  await at.measure(95);
  expect(await outcomes(at)).toEqual(["resolved, pending", "removed, skipped", "firing, pending"]);
  await at.sql("DROP ALERT hot");
  await at.restart(3_600_000);
  await at.cluster.run(150_000);
  expect(at.stored()).toEqual([]);
  expect(await outcomes(at)).toEqual(["resolved, abandoned", "removed, skipped", "dropped, skipped"]);
});

it("has one row for each episode through pauses and replacements", async () => {
  const at = await alerting();
  await at.sql(HOT.replace(" NOTIFY ops", ""));
  await at.measure(95, 20);
  await at.sql(replacing(HOT), "PAUSE ALERT hot FOR 1h");
  await at.measure(95, 20);
  await at.sql("RESUME ALERT hot");
  await at.measure(95);
  await at.sql(replacing(HOT).replace("NOTIFY", "LABELS (team = 'b') NOTIFY"));
  await at.measure(95);
  await at.sql(replacing(HOT).replace("WHEN", "BY TAGS(line) WHEN"));
  await at.measure(95, 95);
  await at.sql("DROP ALERT hot");
  await at.cluster.run(3000);
  expect(await outcomes(at)).toEqual([
    "resolved, no receiver",
    "resolved, paused",
    "replaced, delivered",
    "dropped, delivered",
  ]);
});

it("says how many episodes of which rule were evicted", async () => {
  const at = await alerting();
  await at.sql(HOT, ...Array.from({ length: 501 }, (_, i) => `CREATE TIMESERIES root.q.d${i}.t DOUBLE`));
  await at.sql("CREATE ALERT many ON root.q.* WHERE TAGS(kind) = 'on' WHEN SILENT(t) OVER 4s");
  await at.measure(95, 20);
  for (const kind of ["on", "off", "on", "off"]) {
    await at.sql(`ALTER DEVICE root.q.* UPSERT TAGS(kind = '${kind}')`);
    await at.cluster.run(3000);
  }
  const { rows, notes } = await at.execute(HISTORY);
  expect(rows).toHaveLength(1001);
  expect(notes).toContain("evicted 2 episodes of alert many up to");
  expect(await at.execute(`${HISTORY} hot`)).toMatchObject({ rows: [{ name: "hot" }], notes: "" });
});

const ANNA = { user: "anna", password: "secret" };
const HIDDEN = { rows: [], notes: expect.stringContaining("episodes of 1 alert are hidden") };

it("shows a dropped rule to its owner and to operators, if they may read its data", async () => {
  const at = await alerting();
  const create = ["CREATE USER anna 'secret'", "GRANT USER anna PRIVILEGES READ, CREATE_CONTINUOUS_QUERY ON root.p"];
  await at.sql(...create);
  await at.execute(HOT, ANNA);
  await at.measure(95, 20);
  await at.execute("DROP ALERT hot", ANNA);
  expect((await at.execute(HISTORY, ANNA)).rows).toHaveLength(1);
  await at.sql("DROP USER anna", ...create);
  expect(await at.execute(HISTORY, ANNA)).toEqual(HIDDEN);
  await at.sql("GRANT USER anna PRIVILEGES MONITOR ON root");
  expect((await at.execute(HISTORY, ANNA)).rows).toHaveLength(1);
  await at.sql("REVOKE USER anna PRIVILEGES READ ON root.p");
  expect(await at.execute(HISTORY, ANNA)).toEqual(HIDDEN);
});

it("hides the episodes of a rule's former paths from a reader of its new paths", async () => {
  const at = await alerting();
  await at.sql("CREATE USER anna 'secret'", "GRANT USER anna PRIVILEGES READ, MONITOR ON root.q", HOT);
  await at.measure(95, 20, 95);
  await at.sql(replacing(HOT).replace("root.p", "root.q"));
  expect(await at.execute(HISTORY, ANNA)).toEqual(HIDDEN);
  await at.cluster.run(5000);
  expect(await outcomes(at)).toHaveLength(2);
  expect(await at.execute(HISTORY, ANNA)).toEqual(HIDDEN);
  await at.sql("INSERT INTO root.q.pump(time, t) VALUES (now(), 95)");
  await at.cluster.run(3000);
  await at.sql("DROP ALERT hot");
  await at.cluster.run(3000);
  expect((await at.execute(HISTORY, ANNA)).rows).toMatchObject([{ instance: "root.q.pump" }]);
});
