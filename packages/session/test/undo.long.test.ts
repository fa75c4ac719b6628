import type { Session } from "@ringtide/client";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

let at: Awaited<ReturnType<typeof backingUp>>;
let root: Session;

beforeAll(async () => {
  at = await backingUp({ nodes: 1, flags: { default_ttl: String(36_500 * 86_400_000) } });
  root = (await at.during(at.cluster.connect({}))).session;
});

async function run(sql: string, session = root): Promise<{ rows: string[]; notes: string }> {
  const result = await at.during(session.execute(sql));
  const rows = await at.during(result.toArray());
  return { rows: rows.map(({ values }) => values.join(" ")), notes: result.notes.join("\n") };
}

/** Runs a statement, and returns the UNDO statement in its notes. */
async function undoOf(sql: string, session = root): Promise<string> {
  return /UNDO DELETION .*/.exec((await run(sql, session)).notes)?.[0] ?? "none";
}

const fill = (device: string) => at.sql(`INSERT INTO ${device}(time, s) VALUES (1, 1), (2, 2), (3, 3)`);
const values = async (device: string) => (await run(`SELECT s FROM ${device}`)).rows.join();

async function newUser(user: string, ...grants: string[]): Promise<Session> {
  await at.sql(`CREATE USER ${user} 'secret'`, ...grants.map((grant) => `GRANT USER ${user} PRIVILEGES ${grant}`));
  return (await at.during(at.cluster.connect({ user, password: "secret" }))).session;
}

describe("UNDO DELETION", () => {
  it.each([
    "DELETE FROM root.k.d",
    "DELETE TIMESERIES root.k.d.s",
    "DROP DATABASE root.k",
    "SET TTL TO root.k 1h",
    "ALTER DATABASE root.k WITH TTL=1h",
  ])("undoes %s", async (sql) => {
    await fill("root.k.d");
    const undo = await undoOf(sql);
    expect(await values("root.k.*")).toBe("");
    expect((await run("SHOW DELETIONS")).rows.at(-1)).toMatch(
      new RegExp(`^\\d+ 2026-01-01\\S+ root ${sql} 2026-01-02\\S+ available`),
    );
    await run(undo);
    expect(await values("root.k.d")).toBe("1,2,3");
    expect((await run("SHOW DELETIONS")).rows.at(-1)).toContain("undone");
  });

  it("hides the deletions of a dropped user from a new user with that name", async () => {
    const grant = "DELETE_TIMESERIES ON root.reused";
    await fill("root.reused.secret");
    const undo = await undoOf("DELETE FROM root.reused.secret", await newUser("reused", grant));
    await at.sql("DROP USER reused");
    const namesake = await newUser("reused", grant);
    expect((await run("SHOW DELETIONS", namesake)).rows).toEqual([]);
    expect(await refusal(run(undo, namesake))).toMatch(/^NO_PERMISSION(?!.*secret)/);
    expect((await run("SHOW DELETIONS")).rows.at(-1)).toContain("reused (dropped)");
    await fill("root.reused.other");
    await run("DELETE FROM root.reused.other", namesake);
    expect((await run("SHOW DELETIONS", namesake)).rows).toEqual([expect.stringContaining("other")]);
  });

  it("undoes a deactivation, even if a repetition of it has failed", async () => {
    await at.sql("CREATE DATABASE root.t", "CREATE DEVICE TEMPLATE t (s INT32)", "SET DEVICE TEMPLATE t TO root.t");
    await fill("root.t.d");
    for (const sql of ["DEACTIVATE DEVICE TEMPLATE t FROM root.t.d", "DELETE TIMESERIES root.t.d.s"]) {
      const undo = await undoOf(sql);
      expect(await refusal(run(sql))).toMatch(/^(TEMPLATE_NOT_SET|PATH_NOT_FOUND)/);
      expect((await run(undo)).rows).toEqual(["3 0 0 0 0 1"]);
    }
  });

  it("counts newer writes and later deletions, and names the statement that includes those", async () => {
    await fill("root.c.d");
    const undo = await undoOf("DELETE FROM root.c.d");
    await at.sql("INSERT INTO root.c.d(time, s) VALUES (1, 9)", "DELETE FROM root.c.d WHERE time = 2");
    expect((await run(undo)).rows).toEqual(["1 1 1 0 0 0"]);
    await run(await undoOf(undo));
    expect(await values("root.c.d")).toBe("9,2,3");
  });

  it("suggests INTO for a type conflict, which creates a database without the default TTL", async () => {
    await fill("root.y.d");
    const undo = await undoOf("DELETE TIMESERIES root.y.d.s");
    await at.sql("CREATE TIMESERIES root.y.d.s TEXT");
    await run((await undoOf(undo)).replace("<name>", "rescued"));
    expect(await values("root.rescued.y.d")).toBe("1,2,3");
    expect((await run("SHOW TTL ON root.rescued")).rows).toEqual(["root.rescued "]);
  });

  it("gives statements for the former settings of a database that exists again", async () => {
    await at.sql("CREATE DATABASE root.m1 WITH TTL=7d, EXPIRE_SERIES=true", "CREATE DATABASE root.m2");
    await at.sql("CREATE DEVICE TEMPLATE m (s INT32)", "SET DEVICE TEMPLATE m TO root.m1.`f--g`");
    const undo = await undoOf("DROP DATABASE root.m*");
    expect((await run("SHOW DELETIONS")).rows.at(-1)).toContain("root.m* (root.m2)");
    await at.sql("CREATE DATABASE root.m1");
    const statements = (await run(undo)).notes.replace(/.*run /, "").split(", ");
    expect(statements).toHaveLength(3);
    await at.sql(...statements);
    expect((await run(undo)).notes).toBe("");
  });

  it.each([
    ["root.w1", "UNSET TTL TO root.w1"],
    ["root.w2", "SET TTL TO root.w2 90000d"],
    ["root.w3", "SET TTL TO root.w3.d 90000d"],
  ])("does not let default_ttl hide the points of %s, which a writer has created again", async (database, ttl) => {
    await at.sql(`CREATE DATABASE ${database}`, ttl, `INSERT INTO ${database}.d(time, s) VALUES (-3000000000000, 7)`);
    const undo = await undoOf(`DROP DATABASE ${database}`);
    await fill(`${database}.d`);
    expect(await run(undo)).toEqual({ rows: ["1 0 0 0 0 0"], notes: "" });
    expect(await values(`${database}.d`)).toBe("7,1,2,3");
  });

  it("keeps a TTL that a user has set after the drop", async () => {
    await at.sql("CREATE DATABASE root.u WITH TTL=90000d");
    const undo = await undoOf("DROP DATABASE root.u");
    await at.sql("CREATE DATABASE root.u WITH TTL=40000d");
    expect((await run(undo)).notes).toContain("SET TTL TO root.u");
    await at.sql("SET TTL TO root.u 36500d");
    expect((await run(undo)).notes).toContain("SET TTL TO root.u");
  });

  it("explains why undoing the repetition of a deletion restores nothing", async () => {
    await fill("root.twice.d");
    await at.sql("DELETE FROM root.twice.d");
    expect((await run(await undoOf("DELETE FROM root.twice.d"))).notes).toContain("an earlier deletion");
  });

  it("lists only TTLs that get shorter, and keeps one that was changed again", async () => {
    await at.sql("CREATE DATABASE root.l WITH TTL=7d");
    expect(await undoOf("SET TTL TO root.l.d 9d")).toBe("none");
    const undo = await undoOf("UNSET TTL TO root.l.d");
    await at.sql("SET TTL TO root.l.d 8d");
    expect((await run(undo)).notes).toMatch(/changed again.*SET TTL TO root.l.d 9d$/);
    expect(await refusal(run(`${undo} INTO root.x`))).toMatch(/^SQL_SEMANTIC/);
    expect(await refusal(run(`${undo} TO 2000000000`))).toMatch(/^DELETION_NOT_FOUND/);
  });

  it("needs the privileges to delete and insert, and with INTO to read", async () => {
    await fill("root.p.d");
    const ann = await newUser("ann", "DELETE_TIMESERIES ON root.p", "INSERT_TIMESERIES ON root.own");
    const bob = await newUser("bob", "INSERT_TIMESERIES ON root");
    const undo = await undoOf("DELETE FROM root.p.d.s", ann);
    expect((await run("SHOW DELETIONS", ann)).rows).toHaveLength(1);
    expect((await run("SHOW DELETIONS", bob)).rows).toEqual([]);
    expect(await refusal(run(undo, bob))).toMatch(/privilege DELETE_TIMESERIES$/);
    expect(await refusal(run(undo, ann))).toContain("INSERT_TIMESERIES on root.p.d.s");
    for (const grant of ["READ_TIMESERIES on root.p.d", "SET_STORAGE_GROUP on root.own"]) {
      expect(await refusal(run(`${undo} INTO root.own`, ann))).toContain(grant);
      await at.sql(`GRANT USER ann PRIVILEGES ${grant}`);
    }
    await run(`${undo} INTO root.own`, ann);
    expect(await values("root.own.p.d")).toBe("1,2,3");
  });

  it.each([
    ["killed", "KILL ALL QUERIES", "QUERY_CANCELLED"],
    ["revoked", "REVOKE USER revoked PRIVILEGES INSERT_TIMESERIES ON root", "NO_PERMISSION"],
    ["frozen", "SET SYSTEM TO READONLY", "READ_ONLY"],
  ])("shows progress, stops when it is %s, and can be repeated without a time limit", async (name, sql, code) => {
    const user = await newUser(name, "DELETE_TIMESERIES, INSERT_TIMESERIES ON root");
    await fill("root.r.d");
    const undo = await undoOf("DELETE FROM root.r.d");
    const outcome = refusal(user.execute(undo));
    await at.cluster.run(20);
    expect((await run("SHOW QUERIES")).rows.join()).toContain(`${undo} /* 0%`);
    expect((await run("SHOW DELETIONS")).rows.at(-1)).toContain("restoring 0%");
    await run(sql);
    expect(await at.during(outcome)).toMatch(new RegExp(`^${code}.*so far`));
    await run("SET SYSTEM TO WRITABLE");
    await at.during(root.execute(undo, { timeoutMs: 1 }));
    expect(await values("root.r.d")).toBe("1,2,3");
  });
});

it("a user who fills the list of deletions displaces only their own, and leaves room for others", async () => {
  await run("PURGE DELETIONS");
  const busy = await newUser("busy", "READ_TIMESERIES, DELETE_TIMESERIES, DELETE_STORAGE_GROUP ON root.busy");
  for (const device of ["root.busy.m.k:a", "root.quiet.a", "root.quiet.b"]) await fill(device);
  // Each record takes about 60 KB, so 69 of them fill a user's share.
  const large = `DELETE FROM root.busy WHERE TAGS(k) = '${"x".repeat(30_000)}'`;
  const oldest = await undoOf(large, busy);
  const before = await undoOf("DELETE FROM root.quiet.a");
  for (let count = 0; count < 69; count++) expect(await undoOf(large, busy)).not.toBe("none");
  expect(await refusal(run(oldest))).toMatch(/^DELETION_NOT_FOUND/);
  expect((await run(`${large} OR TAGS(k) = 'a'`, busy)).notes).toContain("cannot be undone: the user's share");
  expect(await values("root.busy.m.k:a")).toBe("");
  expect(await undoOf("DROP DATABASE root.busy", busy)).not.toBe("none");
  await run(await undoOf("DELETE FROM root.quiet.b"));
  await run(before);
  expect(await values("root.quiet.*")).toBe("1 1,2 2,3 3");
});
