import { assert } from "@ringtide/common";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/* What `a-b` and `"set mode"` mean in statements that need privileges, write, delete or are stored. */

let at: Awaited<ReturnType<typeof backingUp>>;
let session: Awaited<ReturnType<typeof at.cluster.connect>>["session"];

const notesOf = async (sql: string): Promise<string> => (await at.during(session.execute(sql))).notes.join("\n");
const load = (device: string): Promise<void> =>
  at.sql(`INSERT INTO ${device}(time, a, b, mode, "set mode") VALUES (1, 9, 1, 'x', 'x'), (2, 4, 3, 'x', 'y')`);
const continuous = (name: string, item: string): string =>
  `CREATE CQ ${name} RESAMPLE EVERY 10s BEGIN SELECT ${item} INTO root.out.${name}(v) FROM root.s.d GROUP BY time(10s) END`;

beforeAll(async () => {
  at = await backingUp({ nodes: 3 });
  await at.cluster.run(2000);
  ({ session } = await at.during(at.cluster.connect({ zone: "UTC" })));
  await load("root.p.d");
  await load("root.s.d");
});

describe("a query", () => {
  it("calculates, also for INTO and in a long statement", async () => {
    await at.sql("SELECT a*1.5+b INTO root.out.d(v) FROM root.p.d WHERE a-b>5");
    expect(await at.rows("SELECT v FROM root.out.d")).toEqual(["1 14.5"]);
    expect(await at.rows(`SELECT a-b${" ".repeat(40_000)}FROM root.p.d`)).toEqual(["1 8", "2 1"]);
  });

  it("names both readings if neither exists", async () => {
    const both = "nothing is named a-c, and there is no c to calculate a - c";
    expect(await refusal(at.sql("SELECT a-c FROM root.p.d"))).toBe(`PATH_NOT_FOUND: no series root.p.d.a-c. ${both}`);
    expect(await notesOf("SELECT a FROM root.p.* WHERE a-c > 0 ALIGN BY DEVICE")).toContain(both);
    expect(await notesOf("SELECT c*2 FROM root.p.d")).toContain("there is no c to calculate c * 2");
  });

  it("tells that a possible product was read as a wildcard", async () => {
    await at.sql("INSERT INTO root.w.d(time, temp, temp2, s1) VALUES (1, 20, 77, 1)");
    const note = "temp*2 was read as a wildcard, because it matches a series: write temp * 2 for the calculation";
    expect(await notesOf("SELECT temp*2 AS twice FROM root.w.d")).toBe(note);
    expect(await notesOf("SELECT s1 FROM root.w.d WHERE temp*2 > 50")).toBe(note);
    expect(await notesOf("SELECT s*1, temp*3 FROM root.w.d")).toBe("");
  });

  it("calculates soon after a name was replaced by its operands, and at once if they existed", async () => {
    await at.sql("INSERT INTO root.r.d(time, a-b, x-y, x, y) VALUES (1, 100, 100, 5, 3)");
    for (const name of ["a-b", "x-y"]) expect(await at.rows(`SELECT ${name} FROM root.r.d`)).toEqual(["1 100"]);
    await at.sql("DELETE TIMESERIES root.r.d.a-b, root.r.d.x-y", "INSERT INTO root.r.d(time, a, b) VALUES (1, 9, 1)");
    expect(await at.rows("SELECT x-y FROM root.r.d")).toEqual(["1 2"]);
    await at.cluster.run(10_000);
    expect(await at.rows("SELECT a-b FROM root.r.d")).toEqual(["1 8"]);
  });

  it("counts its lookups against the user's limit on statements", async () => {
    const limited = await backingUp({ nodes: 1, flags: { max_statements_per_user: "1" } });
    const sessions = limited.cluster.node(0).node?.sessions;
    assert(sessions !== undefined, "the node runs");
    const parse = () => sessions.parse(sessions.ownSession(), "SELECT s*2 FROM root.a.*");
    const outcomes = await limited.during(Promise.allSettled([parse(), parse()]));
    expect(outcomes).toMatchObject([{ status: "fulfilled" }, { reason: { code: "OVERLOADED" } }]);
    expect(await limited.rows("SELECT s*2 FROM root.a.d1")).toEqual(["1 2"]);
  });

  it("needs privileges on the operands, and does not depend on hidden series", async () => {
    await load("root.g.d");
    await at.sql(
      "CREATE USER jo 'a long password'",
      ...["a", "b", "mode"].map((name) => `GRANT USER jo PRIVILEGES READ_TIMESERIES ON root.g.d.${name}`),
    );
    const jo = await at.connect(at.cluster, { user: "jo", password: "a long password" });
    const outcomes = async (): Promise<unknown[]> => [
      await jo.rows("SELECT a-b FROM root.g.d"),
      await jo.rows('SELECT a FROM root.g.d WHERE mode != "set mode"'),
      await refusal(jo.sql("SELECT a-c FROM root.g.d")),
    ];
    const before = await outcomes();
    expect(before).toEqual([["1 8", "2 1"], ["1 9", "2 4"], expect.stringMatching(/^NO_PERMISSION/)]);
    await at.sql("INSERT INTO root.g.d(time, a-b, c) VALUES (1, 100, 100)");
    expect(await outcomes()).toEqual(before);
    expect(await at.rows("SELECT a-b FROM root.g.d")).toEqual(["1 100"]);
  });

  it("finds an operand or a name by its alias", async () => {
    await load("root.n.d");
    await at.sql("ALTER TIMESERIES root.n.d.a UPSERT ALIAS=first", "ALTER TIMESERIES root.n.d.b UPSERT ALIAS=a-b");
    expect(await at.rows("SELECT first*2, a-b FROM root.n.d")).toEqual(["1 18 1", "2 8 3"]);
  });
});

describe("a deletion", () => {
  it("calculates what cannot be a name", async () => {
    await load("root.k.d");
    await at.sql("DELETE FROM root.k.d.* WHERE (a - b)*2 > 100", "DELETE FROM root.k.*.a WHERE a*1.5+b > 10");
    expect(await at.rows("SELECT a FROM root.k.d")).toEqual(["2 4"]);
  });

  it("refuses what could be a name, whether or not that exists", async () => {
    await load("root.l.d");
    const both = "a-b is ambiguous in a deletion: write `a-b` for the series, or a - b for the calculation";
    expect(await refusal(at.sql("DELETE FROM root.l.d.* WHERE a-b > 5"))).toContain(both);
    await at.sql("INSERT INTO root.l.d(time, a-b, x-y) VALUES (2, 100, 1)");
    expect(await refusal(at.sql("EXPLAIN DELETE FROM root.l.d.a WHERE a-b > 5"))).toContain(both);
    expect(await refusal(at.sql("DELETE FROM root.l.d.* WHERE a-b*2 > 5"))).toContain("a-b * 2 or a - b * 2");
    expect(await refusal(at.sql('DELETE FROM root.l.d.* WHERE mode != "set mode"'))).toContain("`set mode`");
    await at.sql("DELETE FROM root.l.d.a WHERE `a-b` > 5", "DELETE FROM root.l.d.b WHERE x-y = 1");
    expect(await at.rows("SELECT a, b FROM root.l.d")).toEqual(["1 9 1"]);
  });
});

describe("a stored statement", () => {
  it("keeps the meaning that it was created with", async () => {
    await at.sql(
      continuous("kept", "max(a-b)*2"),
      'CREATE ALERT too-high ON root.s.* WHEN max(a-b)*2>10 AND last(mode) != "later" OVER 1m EVERY 10s',
      "INSERT INTO root.s.d(time, a, b, a-b, mode, later) VALUES (now() + 10s, 9, 1, 0, 'x', 'x')",
    );
    await at.cluster.run(40_000);
    expect(await at.rows("SELECT max(v) FROM root.out.kept")).toEqual(["16"]);
    expect(await at.rows("SHOW FIRING ALERTS")).toEqual([expect.stringContaining("too-high")]);
    expect(await at.rows("SHOW CONTINUOUS QUERIES")).toEqual([expect.stringContaining("max(a - b)*2")]);
  });

  it("calculates in an alert, which takes no wildcard, even if one would match", async () => {
    await at.sql(
      "INSERT INTO root.v.d(time, t, t2) VALUES (1, 1, 1)",
      "CREATE ALERT twice ON root.v.* WHEN max(t*2)>5 OVER 1m",
    );
    expect((await at.rows("SHOW ALERTS")).join()).toContain("max(t * 2)");
  });

  it("is refused if the series do not show its meaning", async () => {
    expect(await refusal(at.sql(continuous("early", "max(x-y)")))).toContain(
      "create the series first, or write `x-y` for the series, or x - y for the calculation",
    );
    await at.sql(continuous("early", "max(`x-y`)"));
    const alert = (condition: string) => refusal(at.sql(`CREATE ALERT a ON root.s.* WHEN ${condition} OVER 1m`));
    expect(await alert("max(x*2) > 1")).toContain("there is no x to calculate x * 2");
    expect(await alert('last(mode) = "set mode"')).toContain("`set mode` for the series");
    expect(await alert("percentile(a, 0.95) > 1")).toContain("percentile(x, 95)");
  });
});
