import { beforeAll, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

let at: Awaited<ReturnType<typeof backingUp>>;
let session: Awaited<ReturnType<typeof at.cluster.connect>>["session"];

beforeAll(async () => {
  at = await backingUp({ nodes: 1 });
  await at.cluster.run(2000);
  ({ session } = await at.during(at.cluster.connect()));
  await at.sql("CREATE TIMESERIES root.hall.a.v DOUBLE", "CREATE TIMESERIES root.hall.b.v DOUBLE");
});

it.each([
  "count(v * 2)",
  "count_if(v > 0)",
  "count_if(v > 0, 1)",
  "increase(v), count_if(v > 0, 1)",
  "consumption(v), count_if(v > 0, 1)",
])("%s has a row for each device without points", async (items) => {
  const result = await at.during(session.execute(`SELECT ${items} FROM root.hall.* ALIGN BY DEVICE`));
  const rows = await at.during(result.toArray());
  expect(rows.map(({ values }) => values[0])).toEqual(["root.hall.a", "root.hall.b"]);
});
