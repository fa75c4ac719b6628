import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert } from "@ringtide/common";
import { systemClock, systemRandom } from "@ringtide/common/node";
import type { Principal, ServingNode } from "@ringtide/session";
import type { SimClusterOptions } from "@ringtide/testkit";
import { expect, it, onTestFinished } from "vitest";
import { backingUp, refusal } from "../../../../test/support/backing-up.ts";
import { keepLines } from "../../../../test/support/tls.ts";
import { SharedLogins } from "../../src/console/shared-logins.ts";
import { HOUR_MS, hashOf, Tokens } from "../../src/console/tokens.ts";

/** Starts a simulated node with the user ann. */
async function setUp(options: Partial<SimClusterOptions> = {}) {
  const at = await backingUp({ nodes: 1, ...options });
  await at.sql("CREATE USER ann 'secret'");
  const directory = mkdtempSync(join(tmpdir(), "ringtide-logins-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const { logger } = keepLines();
  const own = new Tokens({ clock: systemClock, random: systemRandom, logger }, directory);
  const node = (position = 0): ServingNode => {
    const running = at.cluster.node(position).node;
    assert(running !== undefined, "the node runs");
    const { cluster, sessions } = running;
    return { cluster, sessions, addressOf: () => undefined, otherAddresses: async () => new Map() };
  };
  const host = { clock: at.process.clock, random: systemRandom, logger, serving: node };
  const logins = new SharedLogins(host, own);
  onTestFinished(() => logins.close());
  const credential = node().cluster.metaState.access.credentialOf("ann");
  const ann: Principal = { name: "ann", credential, from: "", endpoint: "http" };
  return {
    ...at,
    node,
    logins,
    ann,
    issue: async (principal = ann) => (await at.during(logins.issue(node(), principal))) ?? "",
    /** Returns the user of a login, and how many commands some uses of it have committed. */
    use: async (token: string) => {
      const { access } = node().cluster.metaState;
      const before = access.changes;
      for (let count = 0; count < 3; count++) logins.find(node(), token);
      await at.cluster.run(1000);
      return [logins.find(node(), token)?.name, access.changes - before];
    },
    switchOff: async (hours: number) => {
      at.cluster.node(0).kill();
      await at.cluster.run(hours * HOUR_MS);
      await at.cluster.form();
      await at.confirmTime();
      // The commands that the node replays must not count as new ones.
      await at.during(node().cluster.coordinator.catchUpMetaForWrite());
    },
  };
}

it("commits the use of a login at most hourly, which keeps it from ending as idle", async () => {
  const at = await setUp();
  const [used, idle] = [await at.issue(), await at.issue()];
  await at.switchOff(0.9);
  expect(await at.use(used)).toEqual(["ann", 0]);
  await at.switchOff(12);
  expect(await at.use(used)).toEqual(["ann", 1]);
  expect(await at.use(used)).toEqual(["ann", 0]);
  await at.switchOff(12);
  expect(await at.use(used)).toEqual(["ann", 1]);
  expect(await at.use(idle)).toEqual([undefined, 0]);
});

it("keeps a wall screen logged in until a week after its last renewal", async () => {
  const at = await setUp();
  const token = await at.issue();
  for (let renewals = 0; renewals < 2; renewals++) {
    const { access } = at.node().cluster.metaState;
    const before = access.changes;
    for (let count = 0; count < 2; count++) await at.during(at.logins.renew(at.node(), token));
    expect(access.changes - before).toBe(1);
    await at.switchOff(6 * 24);
    expect((await at.use(token))[0]).toBe("ann");
  }
  await at.switchOff(25);
  expect((await at.use(token))[0]).toBeUndefined();
});

it("gives a login by token the rights of that token, and ends it with the token", async () => {
  const at = await setUp();
  const { coordinator } = at.node().cluster;
  const parent = { name: "wall", hash: hashOf("a value") };
  await at.during(coordinator.writeMeta(undefined, { kind: "createToken", user: "ann", ...parent, createdMs: 1 }));
  const token = await at.issue({ ...at.ann, token: parent });
  expect(at.logins.find(at.node(), token)?.token).toEqual({ name: "wall", hash: hashOf(token) });
  await at.during(coordinator.writeMeta(undefined, { kind: "dropToken", user: "ann", name: "wall" }));
  expect(at.logins.find(at.node(), token)).toBeUndefined();
});

it("Log out and DROP TOKEN take effect within 2 s on all nodes of an idle cluster", async () => {
  const at = await setUp({ nodes: 6 });
  const nodes = at.cluster.nodes.map((_, position) => at.node(position));
  const [created = ""] = await at.rows("CREATE TOKEN wall FOR USER ann EXPIRES NEVER");
  const form = { user: "", password: created.split(" ")[0] ?? "", from: "127.0.0.1:1", endpoint: "http" } as const;
  const byToken = await at.during(at.node().sessions.logIn(form));
  const [cookie, cookieOfToken] = [await at.issue(), await at.issue(byToken)];
  const acceptingCookie = (token: string): number => nodes.filter((node) => at.logins.find(node, token)).length;
  const acceptingToken = async (): Promise<number> => {
    const outcomes = await at.during(Promise.all(nodes.map(({ sessions }) => refusal(sessions.logIn(form)))));
    return outcomes.filter((outcome) => outcome === "no error").length;
  };
  await at.cluster.run(15_000);
  expect([acceptingCookie(cookie), acceptingCookie(cookieOfToken), await acceptingToken()]).toEqual([6, 6, 6]);

  await at.during(at.logins.revoke(at.node(5), cookie));
  await at.cluster.run(2000);
  // `find` would not show the other nodes' view, because all share this test's list of pending logouts.
  const keeping = nodes.filter(({ cluster }) =>
    cluster.metaState.access.tokens.login(hashOf(cookie), cluster.time.nowMs),
  );
  expect([keeping.length, acceptingCookie(cookieOfToken)]).toEqual([0, 6]);

  await at.cluster.run(15_000);
  await at.sql("DROP TOKEN wall FOR USER ann");
  await at.cluster.run(2000);
  expect([acceptingCookie(cookieOfToken), await acceptingToken()]).toEqual([0, 0]);
});

it("refuses a login whose password has changed since it was checked", async () => {
  const at = await setUp();
  await at.sql("ALTER USER ann SET PASSWORD 'another one'");
  expect(await refusal(at.issue())).toMatch(/^UNAUTHENTICATED/);
});

it("leaves logins to the node while the upgrade is held", async () => {
  const at = await setUp({ flags: { hold_upgrade_at: "0.6.0" } });
  expect(await at.during(at.logins.issue(at.node(), at.ann))).toBeUndefined();
});
