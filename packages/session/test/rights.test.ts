import { Access } from "@ringtide/cluster";
import { parse } from "@ringtide/sql";
import { expect, it } from "vitest";
import { Rights } from "../src/access/rights.ts";
import { needsOf } from "../src/statements.ts";

/** The privileges of ann, who may read some paths, in a cluster of the given version. */
function rightsIn(...paths: readonly string[]) {
  const access = new Access();
  access.execute({ kind: "createUser", user: "ann", credential: "c" });
  const granted = { grantee: "user", name: "ann", privileges: ["READ_TIMESERIES"], paths } as const;
  access.execute({ kind: "grantPrivileges", ...granted });
  const coordinator = { writeMeta: () => expect.unreachable(), catchUpMetaForWrite: () => expect.unreachable() };
  const rights = new Rights({
    cluster: { metaState: { access }, time: { nowMs: 0 }, coordinator },
    audit: () => undefined,
  });
  const needs = (sql: string) => needsOf(parse(sql, { precision: "ms", zone: "UTC" }), "ann");
  return {
    letWrite: (...paths: readonly string[]) =>
      access.execute({ kind: "grantPrivileges", ...granted, privileges: ["INSERT_TIMESERIES"], paths }),
    refusedOf: (device: string, ...measurements: string[]) =>
      rights.missingForSeries("ann", [{ device, measurements }])?.path,
    mayAsk: (sql: string) => rights.missing("ann", needs(sql)) === undefined,
    seenBy: (sql: string) => rights.viewOf("ann", needs(sql))?.paths,
  };
}

it("a query sees no more than the paths that its user may read around those it names", () => {
  const { mayAsk, seenBy } = rightsIn("root.a.b", "root.a.c", "root.d");
  expect(seenBy("SELECT s FROM root.*")).toEqual(["root.a.b", "root.a.c", "root.d"]);
  expect(seenBy("SELECT * FROM root.a.b.x, root.d")).toEqual(["root.a.b", "root.d"]);
  expect(seenBy("SHOW DEVICES root.a")).toEqual(["root.a.b", "root.a.c"]);
  expect([mayAsk("SHOW DEVICES root.e"), mayAsk("SELECT s FROM root.a"), mayAsk("DELETE FROM root.*.s")]).toEqual([
    false,
    false,
    false,
  ]);
  expect(rightsIn("root").seenBy("SHOW DEVICES")).toBeUndefined();
});

it("a clause needs the privileges on the series that it names", () => {
  const { mayAsk } = rightsIn("root.a.s");
  const asked = (clause: string) => mayAsk(`SELECT s AS x FROM root.a ${clause}`);
  expect(["ORDER BY t", "ORDER BY s * t", "WITHOUT NULL ANY (t)"].map(asked)).toEqual([false, false, false]);
  expect(["ORDER BY s", "ORDER BY x", "WITHOUT NULL ANY (x)", "ORDER BY device ALIGN BY DEVICE"].map(asked)).toEqual([
    true,
    true,
    true,
    true,
  ]);
});

it("a tablet needs the privilege to insert on its device or on each of its series, and reading gives none", () => {
  const { letWrite, refusedOf } = rightsIn("root");
  expect(refusedOf("root.a.d", "s")).toBe("root.a.d.s");
  letWrite("root.a.d", "root.a.e.s");
  expect(refusedOf("root.a.d", "s", "t")).toBeUndefined();
  expect(refusedOf("root.a.e", "s")).toBeUndefined();
  expect(refusedOf("root.a.e", "s", "t")).toBe("root.a.e.t");
  expect(refusedOf("root.a.dd", "s")).toBe("root.a.dd.s");
});
