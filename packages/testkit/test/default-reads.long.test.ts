import type { ConnectOptions, ExecuteOptions, Session } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { META_GROUP } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { clientAddress } from "../src/sim/sim-config.ts";
import type { SimNode } from "../src/sim/sim-node.ts";
import { isFull } from "../src/testing/index.ts";

const DEVICE = "root.plant.d";
const COUNT = `SELECT count(v) FROM ${DEVICE}`;
const ROWS = 20;
const LIMIT_MS = 120_000;

/** A cluster with the default settings, one device with one row, and helpers for clients. */
class Scene {
  readonly cluster: SimCluster;
  #time = 0;

  constructor(nodes: number, flags: Record<string, string>) {
    this.cluster = new SimCluster({ seed: 53, nodes, flags: { default_replica_num: String(nodes), ...flags } });
  }

  static async of(nodes: number, flags: Record<string, string> = {}): Promise<Scene> {
    const scene = new Scene(nodes, flags);
    const { cluster } = scene;
    await cluster.form();
    const isNewest = ({ node }: SimNode) => node?.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION;
    await cluster.runUntil(() => cluster.nodes.every(isNewest), LIMIT_MS, "the newest version is used");
    await scene.write(await scene.sessionAt(cluster.node(0)), 1);
    await cluster.run(500);
    return scene;
  }

  get group(): number {
    return this.cluster.nodes.find(({ node }) => node !== undefined)?.node?.cluster.data.placeOf(DEVICE).group ?? 0;
  }

  raftAt({ node }: SimNode, group = this.group) {
    return node?.cluster.replica(group)?.raft;
  }

  /** Orders the nodes: the group's leader first, and last a node that leads neither it nor the meta group. */
  roles(): [SimNode, SimNode, SimNode, ...SimNode[]] {
    const leads = (node: SimNode, group: number) => Number(this.raftAt(node, group)?.status().role === "leader");
    const rank = (node: SimNode) => 2 * leads(node, this.group) + leads(node, META_GROUP);
    return this.cluster.nodes.toSorted((a, b) => rank(b) - rank(a)) as [SimNode, SimNode, SimNode];
  }

  /** Opens a session at this node. With `isAlone` it can reach no other node, like an IoTDB client. */
  async sessionAt(
    node: SimNode,
    { isAlone = false, ...options }: Partial<ConnectOptions> & { isAlone?: boolean } = {},
  ) {
    const { cluster } = this;
    const process = cluster.addClientProcess();
    const others = cluster.nodes.filter((other) => other !== node).map(({ name }) => name);
    if (isAlone) cluster.world.network.partition([process.owner.name], others);
    const connected = cluster.connect({ addresses: [clientAddress(node.name)], ...options }, process);
    return (await cluster.runFor(connected, LIMIT_MS)).session;
  }

  cutOff(these: readonly SimNode[]): void {
    const others = this.cluster.nodes.filter((node) => !these.includes(node));
    this.cluster.world.network.partition(namesOf(these), namesOf(others));
  }

  async write(session: Session, rows: number, text = ""): Promise<void> {
    for (let row = 0; row < rows; row++) {
      const time = ++this.#time;
      await this.ask(session, `INSERT INTO ${DEVICE}(time, v, note) VALUES (${time}, ${time}, '${text}')`);
    }
  }

  /** Writes a tablet, which the client library sends to the leader once it knows it. */
  async insert(session: Session): Promise<void> {
    const time = ++this.#time;
    const columns = [{ name: "v", type: "DOUBLE", values: [time] }] as const;
    await this.cluster.runFor(session.insert({ device: DEVICE, times: [time], columns }), LIMIT_MS);
  }

  ask(session: Session, sql: string, options?: ExecuteOptions): Promise<Answer> {
    return this.cluster.runFor(answerOf(session, sql, options), LIMIT_MS);
  }
}

interface Answer {
  readonly rows: readonly (readonly string[])[];
  readonly served: string;
}

async function answerOf(session: Session, sql: string, options?: ExecuteOptions): Promise<Answer> {
  const result = await session.execute(sql, options);
  const rows = (await result.toArray()).map(({ values }) => values.map(String));
  return { rows, served: result.served };
}

const namesOf = (nodes: readonly SimNode[]) => nodes.map(({ name }) => name);
const counted = (rows: number, served: string): Answer => ({ rows: [[String(rows)]], served });

/** A change of schema or meta state, a statement that shows it, and a string expected in the result. */
const CHANGES = [
  ["CREATE TIMESERIES root.plant.d.added WITH DATATYPE=INT32", "SHOW TIMESERIES root.plant", "root.plant.d.added"],
  ["SET STORAGE GROUP TO root.added", "SHOW STORAGE GROUP", "root.added"],
  ["CREATE ROLE added", "LIST ROLE", "added"],
  ["GRANT ROLE added PRIVILEGES READ_TIMESERIES ON root.plant", "LIST ROLE PRIVILEGES added", "READ_TIMESERIES"],
  ["CREATE SCHEMA TEMPLATE added (speed INT32)", "SHOW NODES IN SCHEMA TEMPLATE added", "speed"],
  ["SET TTL TO root.added 123456789", "SHOW ALL TTL", "123456789"],
] as const;

describe("while a majority can confirm a leader", () => {
  it.each(isFull ? [2500, 10_000] : [2500])(
    "a follower that was paused for %i ms answers with all writes",
    async (pauseMs) => {
      const scene = await Scene.of(3);
      const { cluster } = scene;
      const [leader, other, follower] = scene.roles();
      const [writer, reader] = [await scene.sessionAt(leader), await scene.sessionAt(follower, { isAlone: true })];
      follower.pause();
      await cluster.run(pauseMs);
      await scene.write(writer, ROWS);
      for (const [change] of CHANGES) await scene.ask(writer, change);
      // The queries reach the follower before the heartbeats that wait for it.
      for (const { name } of [leader, other]) cluster.world.network.cut(name, follower.name);
      for (const { name } of [leader, other]) cluster.world.network.reset(name, follower.name);
      follower.resume();
      const questions = [COUNT, `SELECT LAST v FROM ${DEVICE}`, ...CHANGES.map(([, show]) => show)];
      const failed = (error: unknown): Answer => ({ rows: [], served: String(error) });
      const asked = Promise.all(questions.map((sql) => answerOf(reader, sql).catch(failed)));
      await cluster.run(300);
      cluster.world.network.healAll();
      const [count, last, ...shown] = await cluster.runFor(asked, LIMIT_MS);
      expect(count).toEqual(counted(1 + ROWS, "leader"));
      expect(last).toMatchObject({ rows: [[`${DEVICE}.v`, expect.stringMatching(/^21/), "DOUBLE"]], served: "leader" });
      for (const [i, [, show, text]] of CHANGES.entries())
        expect([show, String(shown[i]?.rows), shown[i]?.served]).toEqual([
          show,
          expect.stringContaining(text),
          "leader",
        ]);
    },
  );

  it("a read waits for an election, and for a leader that is slow", async () => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    const [leader, other, follower] = scene.roles();
    const reader = await scene.sessionAt(follower, { isAlone: true });
    for (const { name } of [leader, other]) cluster.world.network.delay(name, follower.name, 1500);
    await scene.write(await scene.sessionAt(leader), 1);
    expect(await scene.ask(reader, COUNT)).toEqual(counted(2, "leader"));
    for (const { name } of [leader, other]) cluster.world.network.delay(name, follower.name, 0);
    await cluster.run(3000);
    const [first, , last] = scene.roles();
    const next = await scene.sessionAt(last, { isAlone: true });
    first.kill();
    expect(await scene.ask(next, COUNT)).toEqual(counted(2, "leader"));
  });

  it("a session whose node is isolated reads its writes through another node", async () => {
    const scene = await Scene.of(3);
    const [leader, , follower] = scene.roles();
    const session = await scene.sessionAt(follower);
    const [lister, asker] = [await scene.sessionAt(follower), await scene.sessionAt(follower)];
    await scene.insert(session);
    scene.cutOff([follower]);
    await scene.insert(session);
    await scene.ask(await scene.sessionAt(leader), "CREATE ROLE added");
    expect(await scene.ask(session, COUNT)).toEqual(counted(3, "leader"));
    expect(await scene.ask(lister, "LIST ROLE")).toEqual({ rows: [["added"]], served: "leader" });
    // The isolated node does not know this role.
    expect(await scene.ask(asker, "LIST ROLE PRIVILEGES added")).toEqual({ rows: [], served: "leader" });
  });

  it("a session that comes from another node does not see rows that its new time to live hides", async () => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    const [leader, other, follower] = scene.roles();
    const [before, after] = [await scene.sessionAt(leader), await scene.sessionAt(follower, { isAlone: true })];
    for (const { name } of [leader, other]) cluster.world.network.delay(name, follower.name, 200);
    await scene.ask(before, "SET TTL TO root.plant 86400000");
    expect((await scene.ask(after, `SELECT v FROM ${DEVICE}`)).rows).toEqual([]);
  });
});

describe("when no majority can confirm a leader", () => {
  it("a read uses the newest reachable replica, and never shows older meta state than that one has", async () => {
    const scene = await Scene.of(5);
    const [leader, ...followers] = scene.roles();
    const [third, fourth, current, behind] = followers as [SimNode, SimNode, SimNode, SimNode];
    const writer = await scene.sessionAt(leader);
    const alone = await scene.sessionAt(behind, { isAlone: true, retryTimeoutMs: 0 });
    const free = await scene.sessionAt(behind);
    scene.cutOff([behind]);
    await scene.write(writer, ROWS);
    await scene.ask(writer, "CREATE ROLE added");
    await scene.cluster.run(500);
    for (const node of [leader, third, fourth]) node.kill();
    scene.cluster.world.network.heal(behind.name, current.name);
    scene.cluster.world.network.heal(current.name, behind.name);
    await scene.cluster.run(5000);
    expect(await scene.ask(alone, COUNT)).toEqual(counted(1 + ROWS, "replica"));
    expect(await scene.ask(alone, COUNT, { consistency: "weak" })).toEqual(counted(1, "local"));
    // The lookup of a name needs no majority either.
    const calculated = `SELECT count(v*2) FROM ${DEVICE}`;
    expect(await scene.ask(alone, calculated)).toEqual(counted(1 + ROWS, "replica"));
    expect(await scene.ask(alone, calculated, { consistency: "weak" })).toEqual(counted(1, "local"));
    await expect(scene.ask(alone, "LIST ROLE")).rejects.toThrow(/has no leader and is behind node \d: try another/);
    expect(await scene.ask(free, "LIST ROLE")).toEqual({ rows: [["added"]], served: "local" });
  });

  it("a session takes the newest answer of nodes that do not reach each other", async () => {
    const scene = await Scene.of(3);
    const [leader, other, follower] = scene.roles();
    const session = await scene.sessionAt(follower);
    await scene.insert(session);
    await scene.cluster.run(500);
    scene.cutOff([follower]);
    await scene.insert(session);
    other.losePower();
    expect(await scene.ask(session, COUNT)).toEqual(counted(3, "local"));
    leader.losePower();
    expect(await scene.ask(session, COUNT)).toEqual(counted(2, "local"));
  });

  it("reads fall back immediately and report it, and lists respect the level", async () => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    const [leader, other, follower] = scene.roles();
    const session = await scene.sessionAt(follower, { retryTimeoutMs: 0 });
    for (const node of [leader, other]) node.kill();
    await cluster.run(5000);
    const lists = ["LIST USER", "LIST ROLE", "SHOW ALL TTL", "SHOW SCHEMA TEMPLATES", "SHOW CONTINUOUS QUERIES"];
    for (const sql of [COUNT, "SHOW STORAGE GROUP", "SHOW TIMESERIES", ...lists]) {
      const beganMs = cluster.world.nowMs;
      for (const consistency of ["mid", "weak"] as const)
        expect([sql, (await scene.ask(session, sql, { consistency })).served]).toEqual([sql, "local"]);
      expect(cluster.world.nowMs - beganMs).toBeLessThan(200);
      const strong = scene.ask(session, sql, { consistency: "strong", timeoutMs: 500 });
      await expect(strong, sql).rejects.toMatchObject({ code: "CONSISTENCY_UNAVAILABLE" });
    }
    await expect(scene.ask(session, "LIST ROLE PRIVILEGES absent")).rejects.toThrow(/may be behind the leader/);
  });
});

it("SELECT INTO reads at strong, whatever level is asked for", async () => {
  const scene = await Scene.of(3);
  const { cluster } = scene;
  const [leader, other, follower] = scene.roles();
  const [writer, copier] = [await scene.sessionAt(leader), await scene.sessionAt(follower, { isAlone: true })];
  for (const { name } of [leader, other]) cluster.world.network.delay(name, follower.name, 400);
  await scene.write(writer, ROWS);
  await scene.ask(copier, `SELECT v INTO root.plant.copy(v) FROM ${DEVICE}`, { consistency: "weak" });
  expect(await scene.ask(writer, "SELECT count(v) FROM root.plant.copy")).toEqual(counted(1 + ROWS, "leader"));
});

it("a replica that waits for a snapshot does not serve", async () => {
  const flags = { max_persist_raft_log_number_on_disk: "20", max_number_of_persist_raft_log_files: "1" };
  const scene = await Scene.of(3, flags);
  const { cluster } = scene;
  const [leader, other, follower] = scene.roles();
  const [writer, reader] = [await scene.sessionAt(leader), await scene.sessionAt(follower, { isAlone: true })];
  scene.cutOff([follower]);
  await scene.write(writer, 100, "x".repeat(4000));
  await scene.ask(writer, "FLUSH");
  const isCut = () => (scene.raftAt(leader)?.status().firstIndex ?? 0) > 20;
  await cluster.runUntil(isCut, LIMIT_MS, "the leader truncates its log");
  for (const { name } of [leader, other]) {
    cluster.world.network.reset(name, follower.name);
    cluster.world.network.delay(name, follower.name, 100);
  }
  cluster.world.network.healAll();
  const isWaiting = () => follower.node?.cluster.snapshots.incoming(scene.group) !== undefined;
  await cluster.runUntil(isWaiting, LIMIT_MS, "the follower fetches a snapshot");
  expect(await scene.ask(reader, COUNT, { consistency: "weak" })).toEqual(counted(101, "replica"));
  await cluster.runUntil(() => scene.raftAt(follower)?.serves === true, LIMIT_MS, "the follower serves again");
  expect(await scene.ask(reader, COUNT, { consistency: "weak" })).toEqual(counted(101, "local"));
});

it("no answer says that it may be behind when there is only one replica, or when none is read", async () => {
  const scene = await Scene.of(1);
  const session = await scene.sessionAt(scene.cluster.node(0));
  const reads = [COUNT, "SHOW TIMESERIES", "LIST USER", "SHOW ALL TTL", "SHOW SCHEMA TEMPLATES", "SHOW CQS"];
  const facts = ["SHOW VERSION", "SHOW CLUSTER", "SHOW FUNCTIONS", "SHOW QUERIES", "SHOW REGIONS"];
  for (const consistency of ["strong", "mid", "weak"] as const)
    for (const sql of [...reads, ...facts]) {
      const { served } = await scene.ask(session, sql, { consistency });
      expect([sql, consistency, served]).toEqual([sql, consistency, reads.includes(sql) ? "leader" : ""]);
    }
});

describe("requestTimeoutMs", () => {
  it("takes a statement to another node when its own does not respond", async () => {
    const scene = await Scene.of(3);
    const [, , follower] = scene.roles();
    const [reader, writer] = [
      await scene.sessionAt(follower, { requestTimeoutMs: 2000 }),
      await scene.sessionAt(follower, { requestTimeoutMs: 2000 }),
    ];
    follower.pause();
    const answers: Answer[] = [];
    const insert = answerOf(writer, `INSERT INTO ${DEVICE}(time, v) VALUES (1, 1)`);
    for (const answer of [answerOf(reader, COUNT), insert]) void answer.then((one) => answers.push(one));
    await scene.cluster.run(2500);
    expect(answers).toHaveLength(2);
    expect(answers).toContainEqual(counted(1, "leader"));
  });

  it("does not end a statement that takes longer at a node that responds", async () => {
    const scene = await Scene.of(3);
    const [leader, , follower] = scene.roles();
    const session = await scene.sessionAt(follower, { requestTimeoutMs: 100, retryTimeoutMs: 0 });
    leader.pause();
    expect(await scene.ask(session, COUNT, { consistency: "strong" })).toEqual(counted(1, "leader"));
  });
});
