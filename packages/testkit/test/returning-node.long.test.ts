import type { Session } from "@ringtide/client";
import { describe, expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";
import type { SimCluster } from "../src/sim/sim-cluster.ts";
import { clientAddress } from "../src/sim/sim-config.ts";
import type { SimNode } from "../src/sim/sim-node.ts";

const LIMIT_MS = 60_000;

interface Absence {
  readonly leave: (cluster: SimCluster, node: SimNode) => void;
  /** Returns at the first moment at which the node can know that it is back. */
  readonly comeBack: (cluster: SimCluster, node: SimNode) => Promise<void>;
}

const othersOf = (cluster: SimCluster, node: SimNode) =>
  cluster.nodes.filter((other) => other !== node).map(({ name }) => name);

const ABSENCES: Readonly<Record<string, Absence>> = {
  killed: {
    leave: (_, node) => node.kill(),
    comeBack: (cluster, node) => {
      node.start();
      return cluster.runUntil(() => node.node !== undefined, LIMIT_MS, "the node runs");
    },
  },
  paused: { leave: (_, node) => node.pause(), comeBack: async (_, node) => node.resume() },
  "cut off": {
    leave: (cluster, node) => cluster.world.network.partition([node.name], othersOf(cluster, node)),
    comeBack: (cluster, { node }) => {
      cluster.world.network.healAll();
      const hearsOthers = () => [1, 2].some((id) => node?.cluster.peers.isAlive(id));
      return cluster.runUntil(hearsOthers, LIMIT_MS, "the node hears another one");
    },
  },
};

/** Delays messages so that a node needs a while to learn what it has missed. */
function slowDownLinks(cluster: SimCluster, delayMs: number): void {
  for (const node of cluster.nodes)
    for (const other of othersOf(cluster, node)) cluster.world.network.delay(node.name, other, delayMs);
}

describe.each(Object.entries(ABSENCES))("a node that was %s", (_, { leave, comeBack }) => {
  /** Runs the statements while node 3 is away. With one replica, it stays the leader of its groups. */
  async function returned(...statements: string[]) {
    const at = await backingUp({ flags: { default_replica_num: "1" } });
    const { cluster } = at;
    const away = cluster.node(2);
    const addresses = [clientAddress(away.name)];
    await at.sql("CREATE USER ada 'old secret'");
    const present = await at.connect(cluster, { addresses: [clientAddress(cluster.node(0).name)] });
    const { session: early } = await at.during(cluster.connect({ addresses }));
    leave(cluster, away);
    await cluster.run(10_000);
    await present.sql(...statements);
    slowDownLinks(cluster, 150);
    await comeBack(cluster, away);
    slowDownLinks(cluster, 150); // healing the network has also ended the delays
    return { at, early, connect: (as = {}) => cluster.connect({ addresses, ...as }) };
  }

  it("takes no write in a cluster that has become read-only", async () => {
    const { at, early, connect } = await returned("SET SYSTEM TO READONLY");
    const insert = (session: Session) =>
      Promise.all(DEVICES.map((device) => refusal(session.execute(`INSERT INTO ${device}(time, s) VALUES (2, 2)`))));
    const inNewSession = connect({ user: "root", password: "root" }).then(({ session }) => insert(session));
    const answers = await at.during(Promise.all([insert(early), inNewSession]));
    for (const answer of answers.flat()) expect(answer).toMatch(/^READ_ONLY: /);
  });

  it("refuses a write within its timeout if catching up takes longer", async () => {
    const timeoutMs = 500;
    const at = await backingUp({ flags: { default_replica_num: "1", write_operation_timeout_ms: `${timeoutMs}` } });
    const { cluster } = at;
    const away = cluster.node(2);
    // Without a checkpoint of the meta group, a restarted node would not know the database.
    await cluster.run(40_000);
    leave(cluster, away);
    await cluster.run(10_000);
    slowDownLinks(cluster, timeoutMs);
    await comeBack(cluster, away);
    slowDownLinks(cluster, timeoutMs);
    const { data, self, metaFreshness } = away.node?.cluster ?? expect.unreachable();
    await cluster.runUntil(() => metaFreshness.hearsMajority, LIMIT_MS, "the node hears a majority");
    const device = DEVICES.find((each) => data.placeOf(each).nodes.includes(self)) ?? expect.unreachable();
    const rows = [{ device, time: 2n, measurements: ["s"], values: [{ kind: "integer", value: 2n }] }] as const;
    const write = () => data.write({ kind: "rows", rows }, undefined);
    expect(await cluster.runFor(refusal(write()), timeoutMs + 50)).toMatch(/^NO_LEADER: .*catching up/);
    cluster.world.network.healAll();
    await cluster.run(5000);
    expect(await at.during(write())).toMatchObject({ affected: 1 });
  });

  it("takes the new password of a user, and not the old one", async () => {
    const { at, connect } = await returned("ALTER USER ada SET PASSWORD 'new secret'");
    const logIns = [
      refusal(connect({ user: "ada", password: "old secret" })),
      connect({ user: "ada", password: "new secret" }),
    ];
    const [withOld] = await at.during(Promise.all(logIns));
    expect(withOld).toMatch(/^UNAUTHENTICATED: /);
  });
});

it.each([0, 300])(
  "all nodes take a password that was changed just before they lost power (delay: %i ms)",
  async (delayMs) => {
    const at = await backingUp();
    const { cluster } = at;
    await at.sql("CREATE USER ada 'old secret'");
    await cluster.run(40_000);
    await at.sql("ALTER USER ada SET PASSWORD 'new secret'");
    for (const node of cluster.nodes) node.losePower();
    slowDownLinks(cluster, delayMs);
    for (const node of cluster.nodes) node.start();
    await cluster.runUntil(() => cluster.nodes.every(({ node }) => node !== undefined), LIMIT_MS, "all nodes run");
    const logIn = (node: SimNode, password: string) =>
      cluster.connect({ addresses: [clientAddress(node.name)], user: "ada", password });
    const withNew = Promise.all(cluster.nodes.map((node) => logIn(node, "new secret")));
    const withOld = Promise.all(cluster.nodes.map((node) => refusal(logIn(node, "old secret"))));
    const [, refusals] = await at.during(Promise.all([withNew, withOld]));
    for (const answer of refusals) expect(answer).toMatch(/^UNAUTHENTICATED: /);
  },
);

it("a node without a majority takes writes and passwords as it knows them, and says that it may be behind", async () => {
  const at = await backingUp({ flags: { default_replica_num: "1" } });
  const { cluster } = at;
  const alone = cluster.node(2);
  await at.sql("CREATE USER ada 'old secret'", "ALTER USER ada SET PASSWORD 'new secret'");
  await cluster.run(1000);
  for (const node of cluster.nodes) node.losePower();
  await ABSENCES["killed"]?.comeBack(cluster, alone);
  const addresses = [clientAddress(alone.name)];
  await at.connect(cluster, { addresses, user: "ada", password: "new secret" });
  expect(await refusal(at.connect(cluster, { addresses, user: "ada", password: "old secret" }))).toMatch(
    /^UNAUTHENTICATED: .*cannot reach a majority/,
  );
  const { data, coordinator, self } = alone.node?.cluster ?? expect.unreachable();
  const device = DEVICES.find((each) => coordinator.leaderOf(data.placeOf(each).group) === self);
  await (await at.connect(cluster, { addresses })).sql(`INSERT INTO ${device}(time, s) VALUES (2, 2)`);
});

it("a node that cannot catch up accepts its first login without a password before the client gives up", async () => {
  const at = await backingUp();
  const { cluster } = at;
  const away = cluster.node(2);
  await cluster.run(40_000);
  away.kill();
  await cluster.run(5000);
  for (const other of othersOf(cluster, away))
    cluster.world.network.blockPort(away.name, other, away.config.internalMetaPort);
  await ABSENCES["killed"]?.comeBack(cluster, away);
  const startMs = cluster.world.nowMs;
  await at.during(cluster.connect({ addresses: [clientAddress(away.name)], requestTimeoutMs: 5000 }));
  expect(cluster.world.nowMs - startMs).toBeLessThan(4500);
});
