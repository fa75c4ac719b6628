import { assert } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import type { SimClusterOptions } from "../src/index.ts";
import { alerting } from "./support/alerting.ts";
import { dropAsReleased, HELD } from "./support/orphans.ts";

const HOT = "CREATE ALERT hot ON root.p.* WHEN last_value(t) > 90 OVER 4s EVERY 2s NOTIFY ops";
const COUNTS = "CREATE CQ counts BEGIN SELECT count(t) INTO root.p.out(n) FROM root.p.oven GROUP BY (1s) END";
const as = (user: string) => ({ user, password: "secret" });
const hire = (user: string, path = "root.p") => [
  `CREATE USER ${user} 'secret'`,
  `GRANT USER ${user} PRIVILEGES READ, WRITE, CREATE_CONTINUOUS_QUERY ON ${path}`,
];

/** Starts a cluster in which ann owns a rule and a query, and ben has the same privileges. */
async function owning(options: Partial<SimClusterOptions> = {}) {
  const at = await alerting(options);
  await at.sql(...hire("ann"), ...hire("ben"), "INSERT INTO root.p.oven(time, t) VALUES (now(), 20)");
  await at.execute(HOT, as("ann"));
  await at.execute(COUNTS, as("ann"));
  const owners = () => at.cluster.node(0).node?.cluster.metaState.scheduledQueries.map(({ order }) => order.user);
  const windows = async () => (await at.rows("SELECT n FROM root.p.out")).map((row) => Number.parseInt(row, 10));
  return { ...at, owners, windows };
}

function withoutGaps(starts: readonly number[]): readonly number[] {
  return starts.map((_, index) => (starts[0] ?? 0) + index * 1000);
}

describe("DROP USER", () => {
  it("names what it would stop, as far as the caller may see it", async () => {
    const at = await owning();
    expect(await refusal(at.sql("DROP USER ann"))).toBe(
      "USER_OWNS_QUERIES: dropping user ann would stop alert hot, continuous query counts: first run the SQL statement REASSIGN OWNED BY ann TO new_owner, or drop them",
    );
    await at.sql("GRANT USER ben PRIVILEGES DELETE_USER ON root");
    const hidden = await refusal(at.execute("DROP USER ann", as("ben")));
    expect(hidden).toMatch(/^USER_OWNS_QUERIES: .* 2 of the alerts/);
    expect(hidden).not.toMatch(/hot|counts/);
    // A dropped rule that still delivers its last messages needs no owner.
    await at.measure(95);
    at.hook.status = 500;
    await at.sql("DROP ALERT hot", "DROP CQ counts", "DROP USER ann");
    at.hook.status = 200;
    await at.cluster.run(10_000);
    expect(at.received()).toEqual(["firing hot", "resolved hot"]);
  });

  it("never succeeds together with a concurrent CREATE", async () => {
    const at = await alerting({ nodes: 3 });
    const { session: root } = await at.during(at.cluster.connect());
    const outcomes = new Set<string>();
    for (let delayMs = 0; delayMs < 40; delayMs += 2) {
      const user = `u${delayMs}`;
      await at.sql(...hire(user));
      const { session } = await at.during(at.cluster.connect(as(user)));
      const isFirst = delayMs % 4 === 0;
      const create = () => refusal(session.execute(COUNTS.replace("counts", user)));
      const drop = () => refusal(root.execute(`DROP USER ${user}`));
      const first = isFirst ? create() : drop();
      await at.cluster.run(delayMs);
      const errors = await at.during(Promise.all([first, isFirst ? drop() : create()]));
      expect(errors.filter((error) => error === "no error")).toHaveLength(1);
      for (const error of errors) outcomes.add(error.replace(/:.*/s, ""));
    }
    expect([...outcomes].sort()).toEqual(["UNAUTHENTICATED", "USER_OWNS_QUERIES", "no error"]);
  });

  it("is refused by the meta group itself", async () => {
    const at = await owning();
    expect(await refusal(dropAsReleased(at, "ann"))).toMatch(/^USER_OWNS_QUERIES/);
  });
});

describe("REASSIGN OWNED", () => {
  it("keeps instances, pauses, history and progress", async () => {
    const at = await owning({ nodes: 3 });
    await at.measure(95, 20, 95);
    await at.sql("PAUSE ALERT hot INSTANCE root.p.oven FOR 1h");
    // A repeated run would write these windows again.
    const written = await at.windows();
    await at.sql(`DELETE FROM root.p.out.n WHERE time <= ${written.at(-1)}`);
    const { notes } = await at.execute("REASSIGN OWNED BY ann TO ben");
    expect(notes).toBe("user ben now owns alert hot, continuous query counts");
    await at.sql("DROP USER ann");
    await at.cluster.run(12_000);
    const later = await at.windows();
    expect(later.length).toBeGreaterThan(9);
    expect([...written, ...later]).toEqual(withoutGaps([...written, ...later]));
    const shown = async (sql: string) => (await at.execute(sql, as("ben"))).rows;
    expect(await shown("SHOW ALERTS")).toMatchObject([{ user: "ben", "last error": null }]);
    expect(await shown("SHOW CONTINUOUS QUERIES")).toMatchObject([{ state: "active", "last error": null }]);
    expect(await shown("SHOW ALERT HISTORY")).toHaveLength(2);
    expect(at.stored()?.[0]?.alert.pauses).toHaveLength(1);
    expect(at.received().slice(0, 3)).toEqual(["firing hot", "resolved hot", "firing hot"]);
    expect(at.received().filter((message) => message.startsWith("firing"))).toHaveLength(2);
    await at.sql("REVOKE USER ben PRIVILEGES WRITE ON root.p");
    await at.cluster.run(3000);
    expect(await shown("SHOW CONTINUOUS QUERIES")).toMatchObject([{ state: "standing still" }]);
  });

  it("lets queries continue that feed each other", async () => {
    const at = await owning();
    await at.execute(
      "CREATE CQ back BEGIN SELECT count(n) INTO root.p.oven(t) FROM root.p.out GROUP BY (1s) END",
      as("ann"),
    );
    await at.cluster.run(3000);
    await at.sql("REASSIGN OWNED BY ann TO ben");
    const { length } = await at.windows();
    await at.cluster.run(10_000);
    expect((await at.windows()).length).toBeGreaterThan(length + 7);
  });

  it("changes nothing unless the new owner can run everything", async () => {
    const at = await owning();
    const reassign = () => refusal(at.sql("REASSIGN OWNED BY ann TO cy"));
    expect(await reassign()).toBe("ACCESS_NOT_FOUND: there is no user cy");
    await at.sql("CREATE USER cy 'secret'");
    expect(await reassign()).toMatch(/^ACCESS_INVALID: .* lacks CREATE_CONTINUOUS_QUERY/);
    await at.sql("GRANT USER cy PRIVILEGES READ, CREATE_CONTINUOUS_QUERY ON root.p");
    expect(await reassign()).toMatch(/lacks INSERT_TIMESERIES on root.p.out.n, which continuous query counts needs/);
    expect(at.owners()).toEqual(["ann", "ann"]);
    expect(await refusal(at.sql("REASSIGN OWNED BY nobody TO cy"))).toBe("ACCESS_NOT_FOUND: there is no user nobody");
    expect((await at.execute("REASSIGN OWNED BY cy TO ann")).notes).toContain("has no alerts");
  });

  it("gives nobody other privileges", async () => {
    const at = await owning();
    await at.sql("GRANT USER ann PRIVILEGES DELETE_USER, DROP_CONTINUOUS_QUERY ON root");
    const own = at.execute("REASSIGN OWNED BY ann TO root", as("ann"));
    expect(await refusal(own)).toMatch(/^NO_PERMISSION.*GRANT_USER_PRIVILEGE/);
    await at.execute(
      `CREATE CQ wide RESAMPLE EVERY 1h BEGIN SELECT t INTO root.p.\${1}(t) FROM root.*.oven END`,
      as("ann"),
    );
    expect(await refusal(at.sql("REASSIGN OWNED BY ann TO root"))).toMatch(/wide would cover more series/);
    await at.sql("GRANT USER ann PRIVILEGES READ ON root.q", "GRANT USER ben PRIVILEGES READ ON root.r.other");
    expect(await refusal(at.sql("REASSIGN OWNED BY ann TO ben"))).toMatch(/lacks READ_TIMESERIES on root.q, which/);
    await at.sql("GRANT USER ben PRIVILEGES READ ON root.q", "REASSIGN OWNED BY ann TO ben");
    expect(at.owners()).toEqual(["ben", "ben", "ben"]);
  });

  it("is refused for a definition that was not checked", async () => {
    const at = await owning();
    const { node } = at.cluster.node(0);
    assert(node !== undefined, "the node runs");
    const checked = node.cluster.metaState.alertRules.map(({ place, order }) => ({ place, created: order.created }));
    const command = { kind: "reassignQueries", from: "ann", to: "root", salt: "", checked } as const;
    expect(await refusal(at.during(node.cluster.coordinator.writeMeta(undefined, command)))).toMatch(/meanwhile/);
    expect(at.owners()).toEqual(["ann", "ann"]);
  });

  it("waits for the upgrade, and then resumes what an earlier DROP USER has stopped", async () => {
    const at = await owning(HELD);
    expect(await refusal(at.sql("DROP USER ann"))).toMatch(/^USER_OWNS_QUERIES: .*alert hot.*finish the upgrade/);
    expect(await refusal(at.sql("REASSIGN OWNED BY ann TO ben"))).toMatch(/^UNSUPPORTED.*hold_upgrade_at/);
    await at.cluster.run(3000);
    await dropAsReleased(at, "ann");
    await at.cluster.run(12_000);
    for (const node of at.cluster.nodes) Object.assign(node, { config: { ...node.config, holdUpgradeAt: undefined } });
    await at.restart(1000);
    await at.cluster.run(5000);
    // A new user with that name owns nothing.
    await at.sql(...hire("ann"), "DROP USER ann");
    const { length } = await at.windows();
    expect((await at.execute("REASSIGN OWNED BY ann TO ben")).notes).toContain("warning: ann could no longer run");
    await at.cluster.run(5000);
    const windows = await at.windows();
    expect(windows.length).toBeGreaterThan(length + 17);
    expect(windows).toEqual(withoutGaps(windows));
    expect(at.received()).toEqual(["firing RingtideAlertFailing", "resolved RingtideAlertFailing"]);
  });
});
