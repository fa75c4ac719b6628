/** INTO stores the rows in which each device itself passes the condition. */
import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

it("SELECT INTO tests each device, on the replicas and on the coordinator", async () => {
  const at = await backingUp({ nodes: 1 });
  await at.cluster.run(2000);
  await at.sql(
    "INSERT INTO root.h.a(time, temp, kw) VALUES (0, 100, 1), (10, 20, 2)",
    "INSERT INTO root.h.b(time, temp, kw) VALUES (0, 20, 10), (10, 99, 20)",
    "INSERT INTO root.w.station(time, wind) VALUES (0, 6), (10, 6)",
    "SELECT kw INTO root.own.::(::) FROM root.h.* WHERE temp > 95",
    "SELECT kw INTO root.windy.::(::) FROM root.h.* WHERE temp > 95 AND root.w.station.wind > 5",
    "SELECT temp * kw INTO root.product.a(kw), root.product.b(kw) FROM root.h.* WHERE temp > 95",
  );
  const { session } = await at.during(at.cluster.connect({ zone: "UTC" }));
  const rowsOf = async (target: string): Promise<readonly string[]> => {
    const result = await at.during(session.execute(`SELECT kw FROM ${target}.* ALIGN BY DEVICE`));
    return (await at.during(result.toArray())).map(({ time, values }) => `${time} ${values.join(" ")}`);
  };
  expect(await rowsOf("root.own")).toEqual(["0 root.own.a 1", "10 root.own.b 20"]);
  expect(await rowsOf("root.windy")).toEqual(["0 root.windy.a 1", "10 root.windy.b 20"]);
  expect(await rowsOf("root.product")).toEqual(["0 root.product.a 100", "10 root.product.b 1980"]);
});
