import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function schemaScenarios(cluster: LocalCluster): void {
  it("finds and groups series by their tags, and reads one by its alias", async () => {
    const db = await cluster.connect();
    await db.run(
      "CREATE TIMESERIES root.tagged.a.s(heat) DOUBLE TAGS(hall='7') ATTRIBUTES(maker='x')",
      "CREATE TIMESERIES root.tagged.b.s DOUBLE TAGS(hall='7')",
      "CREATE TIMESERIES root.tagged.c.s DOUBLE TAGS(hall='7')",
      "ALTER TIMESERIES root.tagged.c.s SET hall='8'",
      "INSERT INTO root.tagged.a(time, heat) VALUES (1, 1)",
      "INSERT INTO root.tagged.b(time, s) VALUES (1, 20)",
      "INSERT INTO root.tagged.c(time, s) VALUES (1, 300)",
    );
    const found = await db.rows("SHOW TIMESERIES root.tagged WHERE hall = '7'");
    expect(found.map(([path, alias, , , , , tags, attributes]) => [path, alias, tags, attributes])).toEqual([
      ["root.tagged.a.s", "heat", '{"hall":"7"}', '{"maker":"x"}'],
      ["root.tagged.b.s", null, '{"hall":"7"}', null],
    ]);
    expect(await db.rows("SELECT sum(s) FROM root.tagged.** GROUP BY TAGS(hall)")).toEqual([
      ["7", 21],
      ["8", 300],
    ]);
    expect(await db.rows("SELECT heat FROM root.tagged.a")).toEqual([[1, 1]]);
    await expect(db.run("CREATE TIMESERIES root.tagged.a.t(heat) DOUBLE")).rejects.toMatchObject({
      code: "ALIAS_EXISTS",
    });
  });

  it("gives a device the series of its template, until the template is deactivated", async () => {
    const db = await cluster.connect();
    await db.run(
      "CREATE SCHEMA TEMPLATE meter (power FLOAT, energy INT64)",
      "SET SCHEMA TEMPLATE meter TO root.templated",
      "INSERT INTO root.templated.m(time, energy, own) VALUES (1, 7, true)",
      "ALTER SCHEMA TEMPLATE meter ADD (state TEXT)",
    );
    expect(await db.series("root.templated")).toEqual([
      "root.templated.m.energy INT64",
      "root.templated.m.own BOOLEAN",
      "root.templated.m.power FLOAT",
      "root.templated.m.state TEXT",
    ]);
    expect(await db.rows("SELECT energy FROM root.templated.m")).toEqual([[1, 7n]]);
    expect(await db.rows("SHOW PATHS USING SCHEMA TEMPLATE meter")).toEqual([["root.templated.m"]]);
    await expect(db.run("DROP SCHEMA TEMPLATE meter")).rejects.toMatchObject({ code: "TEMPLATE_IN_USE" });
    await db.run(
      "DEACTIVATE SCHEMA TEMPLATE meter FROM root.templated.*",
      "UNSET SCHEMA TEMPLATE meter FROM root.templated",
      "DROP SCHEMA TEMPLATE meter",
    );
    expect(await db.series("root.templated")).toEqual(["root.templated.m.own BOOLEAN"]);
  });
}
