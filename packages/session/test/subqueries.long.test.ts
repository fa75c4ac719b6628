import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

let at: Awaited<ReturnType<typeof backingUp>>;

beforeAll(async () => {
  at = await backingUp({ nodes: 3, seed: 1 });
  await at.cluster.run(2000);
  await at.sql(
    "INSERT INTO root.a.line:x(time, v) VALUES (1, 1), (2, 3)",
    "INSERT INTO root.b.line:y(time, v) VALUES (1, 10), (2, 30)",
  );
});

it("a subquery reads only the series that the user may read", async () => {
  await at.sql("CREATE USER ann 'secret'", "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.a");
  const ann = await at.connect(at.cluster, { user: "ann", password: "secret" });
  const total = "SELECT sum(v) FROM (SELECT v FROM root.*.* ALIGN BY DEVICE)";
  expect(await at.rows(total)).toEqual(["44"]);
  expect(await ann.rows(total)).toEqual(["4"]);
  await expect(ann.sql("SELECT * FROM (SELECT v FROM root.b.line:y)")).rejects.toThrow("READ_TIMESERIES");
});

it("ranks tag sets by their change", async () => {
  const change = "SELECT sum(v) - time_shift(sum(v), interval '1 millisecond') AS d FROM root.*.* WHERE time = 2";
  expect(await at.rows(`${change} ORDER BY d DESC LIMIT 1 ALIGN BY TAGS(line)`)).toEqual(["y 20"]);
  expect(await at.rows("SELECT avg(v) FROM root.*.* ORDER BY avg(v) DESC LIMIT 1 ALIGN BY TAGS(line)")).toEqual([
    "y 20",
  ]);
});

it("EXPLAIN lists the steps of both queries", async () => {
  const steps = await at.rows("EXPLAIN ANALYZE SELECT max(a) FROM (SELECT avg(v) AS a FROM root.*.* ALIGN BY DEVICE)");
  expect(steps.join()).toMatch(/aggregate avg replica.*aggregate max_value this node/);
});

it("lag in a continuous query finds the windows before each run", async () => {
  const start = Math.ceil((EPOCH_MS + at.cluster.world.nowMs) / 1000) * 1000 + 3000;
  const points = [0, 1, 3, 4, 5].map((second) => `(${start + second * 1000}, ${second + 1})`);
  await at.sql(
    `INSERT INTO root.c.d(time, w) VALUES ${points.join(", ")}`,
    "CREATE CQ lagged BEGIN SELECT lag(sum(w), 3) INTO root.c.e(w) FROM root.c.d GROUP BY time(1s) END",
  );
  await at.cluster.run(20_000);
  expect(await at.rows("SELECT count(w), sum(w), max_time(w) FROM root.c.e")).toEqual([`5 18 ${start + 8000}`]);
});
