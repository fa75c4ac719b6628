import { assert, hasCode } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import type { SimClusterOptions } from "../src/index.ts";
import { clientAddress } from "../src/index.ts";
import { alerting } from "./support/alerting.ts";
import { HELD } from "./support/orphans.ts";

const UNKNOWN = `rt_${"5a".repeat(32)}`;
const ANN = { user: "ann", password: "secret" };
const by = (token: string) => ({ password: token });

/** Starts a cluster in which root has no password, and ann may read and write `root.a`. */
async function withAnn(options: Partial<SimClusterOptions> = {}) {
  const at = await alerting(options);
  await at.sql("CREATE USER ann 'secret'", "GRANT USER ann PRIVILEGES READ, WRITE, CREATE_CONTINUOUS_QUERY ON root.a");
  const create = async (name: string, lifetime = "NEVER", as: object = ANN): Promise<string> =>
    String((await at.execute(`CREATE TOKEN ${name} EXPIRES ${lifetime}`, as)).rows[0]?.["token"]);
  const sessionsOf = (position: number) => {
    const { node } = at.cluster.node(position);
    assert(node !== undefined, "the node runs");
    return node.sessions;
  };
  const logIn = (password: string, position = 0, user = "") =>
    sessionsOf(position).logIn({ user, password, from: "127.0.0.1:1", endpoint: "http" });
  const listed = async (as: object, sql = "SHOW TOKENS") =>
    (await at.execute(sql, as)).rows.map(({ user, name, state }) => [user, name, state].join(" "));
  return { ...at, create, sessionsOf, logIn, listed };
}

describe("a login", () => {
  it("has the current privileges of the token's user, and cannot create credentials", async () => {
    const at = await withAnn();
    const token = await at.create("t");
    expect(token).toMatch(/^rt_[0-9a-f]{64}$/);
    const read = "SELECT s FROM root.a.d0";
    for (const as of [by(token), { user: "ann", password: token }])
      expect((await at.execute(read, as)).rows).toHaveLength(1);
    expect(await refusal(at.execute(read, { user: "root", password: token }))).toMatch(/belongs to user ann/);
    for (const sql of ["CREATE TOKEN more EXPIRES 1d", "ALTER USER ann SET PASSWORD 'mine now'"])
      expect(await refusal(at.execute(sql, by(token)))).toMatch(/^NO_PERMISSION: a login with a token cannot/);
    await at.sql("REVOKE USER ann PRIVILEGES READ ON root.a");
    expect(await refusal(at.execute(read, by(token)))).toMatch(/^NO_PERMISSION/);
  });

  it("with an unknown token is refused where any other text counts as root", async () => {
    const at = await alerting();
    const { sessions } = at.cluster.node(0).node ?? expect.unreachable();
    const logIn = (user: string, password: string) =>
      refusal(at.during(sessions.logIn({ user, password, from: "127.0.0.1:1", endpoint: "http" })));
    for (const user of ["", "root", "telegraf"]) {
      expect(await logIn(user, UNKNOWN)).toBe("UNAUTHENTICATED: the token is unknown, or was dropped");
      expect(await logIn(user, "rt_my-influx-token")).toBe("no error");
    }
  });

  it("still accepts a password that looks like a token", async () => {
    const at = await withAnn();
    for (const password of ["rt_password", UNKNOWN]) {
      await at.sql(`ALTER USER ann SET PASSWORD '${password}'`);
      expect(await at.during(at.logIn(password, 0, "ann"))).toMatchObject({ name: "ann" });
      await at.create(`t${password.length}`, "1d", { user: "ann", password });
    }
  });

  it("succeeds on a node that has not heard of the token, and unknown tokens share their questions", async () => {
    const at = await withAnn({ nodes: 3 });
    const { cluster } = at;
    const { network } = cluster.world;
    for (const [position, { name }] of cluster.nodes.entries()) {
      const others = cluster.nodes.filter((other) => other.name !== name);
      const addresses = others.map((other) => clientAddress(other.name));
      for (const other of others) network.delay(other.name, name, 150);
      const token = await at.create(`t${position}`, "NEVER", { ...ANN, addresses });
      expect(await at.during(at.logIn(token, position))).toMatchObject({ name: "ann" });
      network.healAll();
    }
    const catchUps = new Set(Array.from({ length: 1000 }, () => at.sessionsOf(0).catchUpForToken()));
    expect(catchUps.size).toBe(1);
    const refusals = Array.from({ length: 1000 }, (_, i) => refusal(at.logIn(`${UNKNOWN}${i}`)));
    expect(new Set(await at.during(Promise.all(refusals)))).toEqual(
      new Set(["UNAUTHENTICATED: the token is unknown, or was dropped"]),
    );
  });
});

describe("the statements", () => {
  it("let users manage their own tokens, MODIFY_PASSWORD those of others, and only root those of root", async () => {
    const at = await withAnn();
    const [ben, root] = [
      { user: "ben", password: "secret" },
      { user: "root", password: "rootpw" },
    ];
    await at.sql("CREATE USER ben 'secret'", "GRANT USER ben PRIVILEGES MODIFY_PASSWORD ON root");
    expect(await refusal(at.create("r", "1d", {}))).toMatch(/root needs a password/);
    await at.sql("ALTER USER root SET PASSWORD 'rootpw'");
    await at.create("r", "1d", root);
    await at.create("b", "1d", ben);
    await at.create("a FOR USER ann", "1d", ben);
    for (const [as, user] of [
      [ANN, "ben"],
      [ben, "root"],
    ] as const)
      for (const sql of ["CREATE TOKEN x FOR USER ? EXPIRES 1d", "DROP TOKEN r FOR USER ?", "SHOW TOKENS FOR USER ?"])
        expect(await refusal(at.execute(sql.replace("?", user), as))).toMatch(/^NO_PERMISSION/);
    expect(await at.listed(ANN)).toEqual(["ann a valid"]);
    expect(await at.listed(ben)).toEqual(["ann a valid", "ben b valid"]);
    expect(await at.listed(root)).toEqual(["ann a valid", "ben b valid", "root r valid"]);
    expect(await at.listed(root, "SHOW TOKENS FOR USER ben")).toEqual(["ben b valid"]);
    await at.execute("DROP TOKEN a", ANN);
    expect(await refusal(at.execute("DROP TOKEN a", ANN))).toBe("ACCESS_NOT_FOUND: user ann has no token a");
  });

  it("never show a value that was not stored when CREATE TOKEN is retried", async () => {
    const at = await withAnn();
    const sessions = at.sessionsOf(0);
    const session = sessions.open({ session: 7, principal: await at.during(at.logIn("secret", 0, "ann")), zone: "" });
    const send = (retry: boolean) =>
      sessions.execute(session, {
        sql: "CREATE TOKEN t EXPIRES 1d",
        statementId: 1,
        numbering: { sequence: 1, acknowledged: 0, retry },
        timeoutMs: 0,
        consistency: undefined,
        signal: new AbortController().signal,
      });
    await at.during(send(false));
    expect(await refusal(at.during(send(true)))).toMatch(/^ACCESS_EXISTS: .*cannot be shown again: drop it/);
  });

  it("wait for the end of an upgrade", async () => {
    const at = await withAnn(HELD);
    const once = { ...ANN, retryTimeoutMs: 0 };
    for (const sql of ["CREATE TOKEN t EXPIRES 1d", "DROP TOKEN t"])
      expect(await refusal(at.execute(sql, once))).toMatch(/^UNSUPPORTED: tokens can be .*hold_upgrade_at/);
    expect(await at.listed(ANN)).toEqual([]);
  });
});

describe("the end of a token", () => {
  it("ends its sessions and unread queries within 2 s, and leaves it listed if it expired", async () => {
    const at = await withAnn();
    const sessions = at.sessionsOf(0);
    const tokens = [await at.create("dropped"), await at.create("brief", "10s"), await at.create("kept")];
    const principals = await at.during(Promise.all(tokens.map((token) => at.logIn(token))));
    const opened = principals.map((principal) => sessions.shared.sessionOf(principal));
    // The tokens of one user must not share a session.
    expect(opened.map(({ principal }) => principal.token?.name)).toEqual(["dropped", "brief", "kept"]);
    const { signal } = new AbortController();
    const request = { statementId: 1, numbering: undefined, timeoutMs: 0, consistency: undefined, signal };
    for (const session of opened)
      await at.during(sessions.execute(session, { ...request, sql: "SELECT s FROM root.a.*" }));
    const running = () => opened.map((session) => session.running);
    await at.sql("DROP TOKEN dropped FOR USER ann");
    await at.cluster.run(2000);
    expect(running()).toEqual([0, 1, 1]);
    await at.cluster.run(10_000);
    expect(running()).toEqual([0, 0, 1]);
    const isUsable = ({ id }: { readonly id: number }): boolean => {
      try {
        return sessions.session(id).id === id;
      } catch (error) {
        if (!hasCode(error, "SESSION_UNKNOWN")) throw error;
        return false;
      }
    };
    expect(opened.map(isUsable)).toEqual([false, false, true]);
    expect(await refusal(at.execute("SHOW VERSION", by(tokens[1] ?? "")))).toMatch(/brief of user ann has expired/);
    expect(await at.listed(ANN)).toEqual(["ann brief expired", "ann kept valid"]);
  });

  it("is not evaded by joining the session of another login", async () => {
    const at = await withAnn();
    const open = async (password: string) =>
      at.sessionsOf(0).open({ session: 7, principal: await at.during(at.logIn(password, 0, "ann")), zone: "" });
    const token = await at.create("t");
    await open(token);
    expect(await refusal(open("secret"))).toMatch(/belongs to another login/);
    await at.sql("DROP TOKEN t FOR USER ann");
    expect(await refusal(open("secret"))).toBe("no error");
  });

  it("does not come with a new password, which says so", async () => {
    const at = await withAnn();
    const { session } = await at.during(at.cluster.connect(by(await at.create("t"))));
    const { notes } = await at.execute("ALTER USER ann SET PASSWORD 'another'");
    expect(notes).toMatch(/ann still has 1 valid token: .*DROP TOKEN/);
    await at.during(session.execute("CREATE ALERT hot ON root.a.* WHEN last_value(s) > 90 OVER 4s EVERY 2s"));
    await at.during(
      session.execute("CREATE CQ n BEGIN SELECT count(s) INTO root.a.out(n) FROM root.a.d0 GROUP BY (1s) END"),
    );
  });

  it("is announced by doctor 30 days before", async () => {
    const at = await withAnn();
    const findings = async () => [
      ...(await at.problems()).flatMap(({ problem, text }) => (problem.startsWith("token") ? `! ${text}` : [])),
      ...((await at.remarks()) ?? []).flatMap(({ remark, text }) => (remark.startsWith("token") ? text : [])),
    ];
    await at.create("far", "31d");
    await at.create("never");
    expect(await findings()).toEqual([]);
    await at.create("brief", "60s");
    expect(await findings()).toEqual([expect.stringMatching(/^1 token will expire soon: brief of user ann on /)]);
    await at.cluster.run(46_000);
    expect(await findings()).toEqual([expect.stringMatching(/^! 1 token will expire soon: brief/)]);
    await at.cluster.run(15_000);
    expect(await findings()).toEqual([expect.stringMatching(/^1 token expired: brief/)]);
  });
});

it("tokens and their drops survive a restart and a restore, and the meta state contains no token", async () => {
  const at = await withAnn();
  const [kept, dropped] = [await at.create("kept"), await at.create("dropped")];
  await at.sql("DROP TOKEN dropped FOR USER ann");
  await at.restart(1000);
  await at.backUp();
  for (const cluster of [at.cluster, await at.restored(1)]) {
    expect(await refusal(at.during(cluster.connect(by(kept))))).toBe("no error");
    expect(await refusal(at.during(cluster.connect(by(dropped))))).toMatch(/^UNAUTHENTICATED/);
  }
  const state = at.cluster.node(0).node?.cluster.metaState.encode(new Uint8Array(0));
  expect(new TextDecoder().decode(state)).not.toContain(kept);
});
