import { assert, isPathPrivilege, PRIVILEGES } from "@ringtide/common";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { dropAsReleased, HELD } from "./support/orphans.ts";

let at: Awaited<ReturnType<typeof backingUp>>;

async function execute(user: string, sql: string) {
  const { session } = await at.during(at.cluster.connect(user === "root" ? {} : { user, password: "secret" }));
  const result = await at.during(session.execute(sql));
  const names = (await at.during(result.toArray())).map(({ values }) => values[0]);
  return { names, notes: result.notes.join("\n") };
}

async function createUser(user: string, ...more: string[]): Promise<void> {
  const privileges = ["READ", "WRITE", "CREATE_CONTINUOUS_QUERY", ...more].join(", ");
  await at.sql(`CREATE USER ${user} 'secret'`, `GRANT USER ${user} PRIVILEGES ${privileges} ON root.mine`);
}

const alert = (name: string, device: string) =>
  `CREATE ALERT ${name} ON ${device} WHEN max_value(t) > 9 OVER 1h NOTIFY ops`;
const query = (name: string, device: string, target = device) =>
  `CREATE CQ ${name} BEGIN SELECT count(t) INTO ${target}(n) FROM ${device} GROUP BY (1d) END`;

beforeAll(async () => {
  at = await backingUp({ nodes: 1, ...HELD });
  await at.sql("INSERT INTO root.mine.d(time, t) VALUES (1, 1)", "INSERT INTO root.secret.d(time, t) VALUES (1, 1)");
  await createUser("anna");
  await createUser("manager", "DROP_CONTINUOUS_QUERY");
  await createUser("watcher", "MONITOR", "DROP_CONTINUOUS_QUERY");
});

describe.each([
  { kind: "ALERT", show: "SHOW ALERTS", create: alert },
  { kind: "CQ", show: "SHOW CONTINUOUS QUERIES", create: query },
])("a stored $kind", ({ kind, show, create }) => {
  it("is dropped by its owner, even one who may no longer read its data", async () => {
    await execute("anna", create("own", "root.mine.d"));
    await at.sql("REVOKE USER anna PRIVILEGES READ ON root.mine");
    expect(await execute("anna", show)).toEqual({ names: ["own"], notes: "" });
    await execute("anna", `DROP ${kind} own`);
    expect(await at.rows(show)).toEqual([]);
    await at.sql("GRANT USER anna PRIVILEGES READ ON root.mine");
  });

  it("gives the retry of a drop its first outcome, even if another user has taken the name", async () => {
    const { node } = at.cluster.node(0);
    assert(node !== undefined, "the node is running");
    const credential = node.cluster.metaState.access.credentialOf("anna");
    const principal = { name: "anna", credential, from: "", endpoint: "client" } as const;
    const session = node.sessions.open({ session: 1_000_000 + kind.length, principal, zone: "UTC" });
    const { signal } = new AbortController();
    const request = { sql: `DROP ${kind} again`, statementId: 1, timeoutMs: 0, consistency: undefined, signal };
    const drop = (sequence: number, retry: boolean) =>
      at.during(node.sessions.execute(session, { ...request, numbering: { sequence, acknowledged: 0, retry } }));
    await execute("anna", create("again", "root.mine.d"));
    await drop(1, false);
    await at.sql(create("again", "root.secret.d"));
    expect(await drop(1, true)).toMatchObject({ affected: 1 });
    expect(await refusal(drop(2, true))).toMatch(/^NO_PERMISSION/);
    await at.sql(request.sql);
  });

  it("does not belong to a new user with the name of its owner", async () => {
    await execute("anna", create("orphan", "root.mine.d"));
    await dropAsReleased(at, "anna");
    await createUser("anna");
    expect(await execute("anna", show)).toEqual({ names: [], notes: expect.stringMatching(/^1 .* is hidden/) });
    expect(await refusal(execute("anna", `DROP ${kind} orphan`))).toMatch(/^NO_PERMISSION.*DROP_CONTINUOUS_QUERY/);
    await execute("manager", `DROP ${kind} orphan`);
    expect(await refusal(execute("manager", `DROP ${kind} orphan`))).toMatch(/^\w+_NOT_FOUND/);
  });

  it("on unreadable data is only counted, or listed with MONITOR, and cannot be dropped", async () => {
    await at.sql(create("near", "root.mine.d"), create("far", "root.secret.d"));
    expect(await execute("manager", show)).toEqual({
      names: ["near"],
      notes: expect.stringMatching(/^1 .* is hidden/),
    });
    expect(await execute("watcher", show)).toEqual({
      names: ["far", "near"],
      notes: kind === "ALERT" ? expect.stringMatching(/^the statements .* are hidden.*: far$/) : "",
    });
    for (const user of ["manager", "watcher"]) {
      const error = await refusal(execute(user, `DROP ${kind} far`));
      expect(error).toMatch(/^NO_PERMISSION.*READ_TIMESERIES/);
      expect(error).not.toContain("root.secret");
    }
    await at.sql(`DROP ${kind} near`, `DROP ${kind} far`);
  });
});

it("a rule on partly unreadable data cannot be tested, paused or replaced", async () => {
  await at.sql(alert("wide", "root.*.d"), alert("narrow", "root.mine.*"));
  expect(await refusal(execute("manager", "TEST ALERT wide"))).toMatch(/^ALERT_NOT_FOUND/);
  expect(await refusal(execute("watcher", "TEST ALERT wide"))).toMatch(/^NO_PERMISSION/);
  expect(await refusal(execute("manager", "TEST ALERT narrow"))).toMatch(/^ALERT_NOT_DELIVERED/);
  const replace = alert("wide", "root.mine.d").replace("CREATE", "CREATE OR REPLACE");
  for (const sql of ["PAUSE ALERT wide FOR 1h", "RESUME ALERT wide", replace])
    expect(await refusal(execute("manager", sql))).toMatch(/^NO_PERMISSION/);
  for (const sql of ["SHOW FIRING ALERTS", "SHOW PENDING ALERTS"])
    expect((await execute("manager", sql)).notes).toMatch(/^1 alert of another user is hidden/);
});

it("a query with an unreadable target is not named in the notes of other statements", async () => {
  await at.sql(query("outward", "root.mine.d", "root.secret.d"));
  expect((await execute("manager", "DELETE FROM root.mine.d.t WHERE t = 1")).notes).toContain("(those of other users)");
});

it("GRANT warns exactly if its path does not restrict a privilege", async () => {
  await at.sql("CREATE ROLE staff", "CREATE ROLE admins");
  const grant = async (what: string) => (await execute("root", `GRANT ROLE ${what}`)).notes;
  for (const privilege of PRIVILEGES) {
    const expected = isPathPrivilege(privilege) ? /^$/ : `the path has no effect on ${privilege}:`;
    expect(await grant(`staff PRIVILEGES ${privilege} ON root.mine`)).toMatch(expected);
    expect(await grant(`admins PRIVILEGES ${privilege} ON root.**`)).toBe("");
  }
  expect(await grant("staff PRIVILEGES ALL ON root.other")).toBe("");
  expect((await execute("root", "GRANT READ, USE_CQ ON root.other.** TO USER anna")).notes).toContain(
    "no effect on CREATE_CONTINUOUS_QUERY, DROP_CONTINUOUS_QUERY:",
  );
});
