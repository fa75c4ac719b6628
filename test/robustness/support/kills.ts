import { connect, type Session } from "@ringtide/client";
import type { Occasion } from "@ringtide/testkit";
import { Cluster } from "./cluster.ts";
import { Load, pause } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";
import { SHORT_ELECTIONS, SMALL_FILES } from "./settings.ts";
import { verify } from "./verify.ts";

/** A failpoint at which to kill a node. */
export interface Target {
  readonly name: string;
  readonly occasion: Occasion;
  /** The node dies when it reaches the failpoint for the nth time. */
  readonly hit: number;
}

/** A node that died at its target. */
export interface Kill extends Target {
  readonly node: number;
}

export const SETTINGS = { ...SMALL_FILES, ...SHORT_ELECTIONS };
const DEATH_MS: Readonly<Record<Occasion, number>> = {
  formation: 60_000,
  start: 20_000,
  load: 15_000,
  election: 10_000,
  balance: 20_000,
  torn: 20_000,
  snapshot: 60_000,
  repair: 60_000,
  disk: 20_000,
  move: 60_000,
};
const ATTEMPTS = 5;
/** A leader without a quorum steps down within two maximum election timeouts. Nodes can restart faster than that. */
const STEP_DOWN_MS = 3 * Number(SHORT_ELECTIONS["election_timeout_max_ms"]);
const TORN_WRITE: Target = { name: "log.segment.write.partial", occasion: "load", hit: 1 };
const FLUSH_EVERY_MS = 400;
/** Enough entries to make the meta group write a checkpoint. */
const META_ENTRIES = 280;

/** Checks the invariants after the kills, and lists the kills on failure. Returns the number of acknowledged rows. */
export async function verifyAfter(kills: readonly Kill[], cluster: Cluster, load: Load): Promise<number> {
  try {
    await verify(cluster, load);
  } catch (error) {
    const story = kills.map(({ node, name, hit, occasion }) => `node ${node}, ${occasion}: ${name} (${hit})`);
    throw new Error([error instanceof Error ? error.message : String(error), "after", ...story].join("\n"));
  }
  return load.acknowledgedRows;
}

/** Fails unless the process that has just exited died at its failpoint. */
export async function died(node: NodeProcess, target: Target): Promise<Kill> {
  const { code, signal } = await node.ended;
  const diedAt = node.report()?.diedAt;
  if (signal !== "SIGKILL" || diedAt !== target.name)
    throw new Error(
      `node ${node.number} should have died at ${target.name}; it ended with ${code ?? signal} at ${diedAt ?? "no failpoint"}:\n${node.logTail()}`,
    );
  return { ...target, node: node.number };
}

/** Returns true if the process exits within the time limit. */
export async function endsWithin(node: NodeProcess, timeoutMs: number): Promise<boolean> {
  const timeout = pause(timeoutMs).then(() => false);
  return await Promise.race([node.ended.then(() => true), timeout]);
}

export interface RunResult {
  readonly kills: readonly Kill[];
  /** Targets that no node reached. */
  readonly missed: readonly Target[];
  readonly acknowledgedRows: number;
  readonly hits: ReadonlyMap<string, number>;
}

/** Forms a cluster in which each node dies at its target and is restarted. Takes at most one target per node. */
export async function killDuringFormation(targets: readonly (Target | undefined)[]): Promise<RunResult> {
  const cluster = await Cluster.create({ program: "failpoints", settings: SETTINGS });
  try {
    const kills: Kill[] = [];
    const armed = new Map<NodeProcess, Target>();
    for (const [i, node] of cluster.nodes.entries()) {
      const target = targets[i];
      if (target !== undefined) armed.set(node, target);
      node.start(target);
    }
    const revive = async () => {
      for (const [node, target] of armed) {
        if (node.isRunning) continue;
        kills.push(await died(node, target));
        armed.delete(node);
        node.start();
      }
    };
    await untilReady(cluster, revive);
    for (const node of armed.keys()) await node.order({});
    await revive();
    await cluster.ready();
    const load = await Load.start({ addresses: cluster.addresses, writers: 3, paceMs: 10 });
    await load.goesOn("formation");
    const acknowledgedRows = await verifyAfter(kills, cluster, load);
    return { kills, missed: [...armed.values()], acknowledgedRows, hits: cluster.hits() };
  } finally {
    await cluster.end();
  }
}

/** Restarts dead nodes until all nodes serve. */
async function untilReady(cluster: Cluster, revive: () => Promise<void>): Promise<void> {
  const deadlineMs = performance.now() + DEATH_MS.formation;
  for (;;) {
    await revive();
    try {
      await cluster.ready();
      return;
    } catch (error) {
      const hasEnded = cluster.nodes.some((node) => !node.isRunning);
      if (!hasEnded || performance.now() > deadlineMs) throw error;
    }
  }
}

/** Runs one cluster under load, and kills a node at each target in turn. */
export async function killUnderLoad(targets: readonly Target[]): Promise<RunResult> {
  const cluster = await Cluster.start({ program: "failpoints", settings: SETTINGS });
  try {
    const load = await Load.start({ addresses: cluster.addresses, writers: 4, textBytes: 500, paceMs: 50 });
    const chores = await Chores.start(cluster.addresses);
    const run = new KillRun(cluster, chores);
    const missed: Target[] = [];
    const starts = targets.filter((target) => target.occasion === "start");
    for (const target of targets) {
      if (target.occasion === "start") continue;
      if (target.occasion === "torn") {
        await run.killWhereTorn(target);
        continue;
      }
      if (!(await run.kill(target))) missed.push(target);
      await run.reviveAll(starts.shift());
      await load.goesOn(target.name);
    }
    for (const target of starts) {
      await cluster.node(run.nextNode()).kill();
      await run.reviveAll(target);
    }
    await chores.stop();
    const acknowledgedRows = await verifyAfter(run.kills, cluster, load);
    const reached = new Set(run.kills.map(({ name, occasion }) => `${occasion} ${name}`));
    const onStart = targets.filter(({ occasion }) => occasion === "start" || occasion === "torn");
    missed.push(...onStart.filter(({ name, occasion }) => !reached.has(`${occasion} ${name}`)));
    return { kills: run.kills, missed, acknowledgedRows, hits: cluster.hits() };
  } finally {
    await cluster.end();
  }
}

class KillRun {
  readonly kills: Kill[] = [];
  readonly #cluster: Cluster;
  readonly #chores: Chores;
  #turn = 0;

  constructor(cluster: Cluster, chores: Chores) {
    this.#cluster = cluster;
    this.#chores = chores;
  }

  /** Picks the nodes in turn. */
  nextNode(): number {
    return (this.#turn++ % this.#cluster.nodes.length) + 1;
  }

  /** Kills a node at the target. Retries if no node reaches it. */
  async kill(target: Target): Promise<boolean> {
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      const node = this.#cluster.node(this.nextNode());
      const hit = attempt === 1 ? target.hit : 1;
      // Any of the other nodes may be elected in this node's place, and then hand leadership back.
      const armed = target.occasion === "balance" ? this.#cluster.nodes.filter((each) => each !== node) : [node];
      for (const each of armed) await each.order({ die: { name: target.name, hit } });
      // One other node may lead no group at the moment. Restarting both also costs this node's groups their quorum,
      // which forces elections there too.
      if (target.occasion === "election")
        await this.#takeAway(
          this.#cluster.nodes.filter((each) => each !== node),
          STEP_DOWN_MS,
        );
      if (target.occasion === "balance") await this.#takeAway([node], 0);
      if (target.name.startsWith("kv.meta")) this.#chores.changeMeta();
      await Promise.race(armed.map((each) => endsWithin(each, DEATH_MS[target.occasion])));
      const dead = armed.filter((each) => !each.isRunning);
      for (const each of dead) this.kills.push(await died(each, { ...target, hit }));
      for (const each of armed) if (each.isRunning) await each.order({});
      if (dead.length > 0) return true;
      await this.reviveAll();
    }
    return false;
  }

  /**
   * Kills a node halfway through a log write, and again at the target during its restart. Retries if the partial write
   * happens to end at a record boundary.
   */
  async killWhereTorn(target: Target): Promise<void> {
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      await this.kill(TORN_WRITE);
      await this.reviveAll(target);
      if (this.kills.some(({ name }) => name === target.name)) return;
    }
  }

  /** Restarts nodes. Meanwhile their groups elect other leaders, which later hand leadership back. */
  async #takeAway(nodes: readonly NodeProcess[], downtimeMs: number): Promise<void> {
    await Promise.all(nodes.map((node) => node.kill()));
    await pause(downtimeMs);
    for (const node of nodes) node.start();
  }

  /**
   * Restarts all nodes that have exited, and waits until all serve. One of them first dies at `target` during startup.
   */
  async reviveAll(target?: Target): Promise<void> {
    let left = target;
    for (const node of this.#cluster.nodes) {
      if (node.isRunning) continue;
      node.start(left);
      if (left === undefined) continue;
      if (await endsWithin(node, DEATH_MS.start)) {
        this.kills.push(await died(node, left));
        node.start();
      } else await node.order({});
      left = undefined;
    }
    await this.#cluster.ready();
    await this.#cluster.caughtUp();
  }
}

/** Triggers steps that are otherwise rare: it flushes continuously, and changes the meta group on demand. */
export class Chores {
  readonly #session: Session;
  readonly #flushing: Promise<void>;
  #isRunning = true;
  #changing: Promise<void> = Promise.resolve();
  #groups = 0;

  private constructor(session: Session) {
    this.#session = session;
    this.#flushing = this.#flush();
  }

  static async start(addresses: readonly string[]): Promise<Chores> {
    return new Chores(await connect({ addresses }));
  }

  async #flush(): Promise<void> {
    while (this.#isRunning) {
      await this.#try("FLUSH");
      await pause(FLUSH_EVERY_MS);
    }
  }

  /** Failures are expected, because nodes die all the time. */
  async #try(sql: string): Promise<void> {
    try {
      await this.#session.execute(sql, { timeoutMs: 10_000 });
    } catch {
      await pause(FLUSH_EVERY_MS);
    }
  }

  /** Starts enough changes for every node to write a checkpoint of the meta group. Does not wait for them. */
  changeMeta(): void {
    this.#changing = this.#changing.then(async () => {
      for (let left = META_ENTRIES; left > 0 && this.#isRunning; left -= 20)
        await Promise.all(
          Array.from({ length: 20 }, () => this.#try(`CREATE STORAGE GROUP root.chores.g${this.#groups++}`)),
        );
    });
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all([this.#flushing, this.#changing]);
    await this.#session.close();
  }
}
