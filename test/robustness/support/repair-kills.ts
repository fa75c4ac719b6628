import { readdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { addressOf } from "@ringtide/cli";
import { connect, type JobReport, operate } from "@ringtide/client";
import { groupName, META_GROUP } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { repairBlockBytes } from "@ringtide/tsfile";
import { dataFilesIn, flip } from "../../support/damage.ts";
import { Script } from "../../support/scripts.ts";
import { Cluster } from "./cluster.ts";
import { died, endsWithin, type Kill, type RunResult, SETTINGS, type Target, verifyAfter } from "./kills.ts";
import { Load } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";
import { casesOf, type RepairCase } from "./repair-cases.ts";
import { lossOf, readsLocally } from "./verify.ts";

/** Prevents compaction and scrub, so that only the repair job can fix the damaged file. */
const ONLY_JOBS_REPAIR = { compaction_files: "1000", scrub_days: "0" };
const FILE_ROWS = 900;
const LEAST_BLOCKS = 3;
const SLOW_BYTES_PER_SECOND = 1_000_000;
const STEP_MS = 60_000;
/** If the node that distributes the job dies, the others may learn of the job only a minute later. */
const END_MS = 120_000;
/** nodetool prints this when the repair request is acknowledged. */
const ACKNOWLEDGED = "The job continues if you interrupt this command";

/**
 * Runs one cluster under load, and repeatedly damages and repairs a data file. Each repair kills a node at one of the
 * targets.
 */
export async function killInRepairs(targets: readonly Target[]): Promise<RunResult> {
  const cluster = await Cluster.start({ program: "failpoints", settings: { ...SETTINGS, ...ONLY_JOBS_REPAIR } });
  try {
    const filled = await fill(cluster);
    const run = new RepairRun(cluster, filled);
    const load = await Load.start({ addresses: cluster.addresses, writers: 3, rows: 5, paceMs: 100 });
    const missed: Target[] = [];
    try {
      for (const target of targets)
        for (const how of casesOf(target.name)) {
          if (!(await run.kill(target, how))) missed.push(target);
          await load.goesOn(target.name);
        }
    } catch (error) {
      await load.stop();
      throw error;
    }
    const acknowledgedRows = filled.acknowledgedRows + (await verifyAfter(run.kills, cluster, load));
    return { kills: run.kills, missed, acknowledgedRows, hits: cluster.hits() };
  } finally {
    await cluster.end();
  }
}

/** Writes a data file of several blocks in each group. Returns the load, which knows the rows. */
async function fill(cluster: Cluster): Promise<Load> {
  const { addresses } = cluster;
  const load = await Load.start({ addresses, storageGroup: "root.old", writers: 3, textBytes: 500, paceMs: 30 });
  await eventually(
    "there are rows for a file",
    async () => load.writers.every((writer) => writer.acknowledgedRows >= FILE_ROWS),
    { limitMs: STEP_MS },
  ).finally(() => load.stop());
  const session = await connect({ addresses });
  await session.execute("FLUSH").finally(() => session.close());
  // FLUSH waits only for the leader's file.
  await eventually(
    "each replica has the checkpoint",
    async () => {
      const groups = (await cluster.status()).groups.filter(({ group }) => group !== groupName(META_GROUP));
      const indexes = groups.map(({ replicas }) => new Set(replicas.map(({ checkpointIndex = 0 }) => checkpointIndex)));
      return indexes.every((ofGroup) => ofGroup.size === 1 && !ofGroup.has(0));
    },
    { limitMs: STEP_MS },
  );
  return load;
}

/** The roles of the nodes in one repair. */
interface Roles {
  readonly mended: NodeProcess;
  /** The node that receives the repair request. */
  readonly asked: NodeProcess;
  readonly victims: readonly NodeProcess[];
  /** A node that stays up and reports the job's progress. */
  readonly witness: NodeProcess;
}

class RepairRun {
  readonly kills: Kill[] = [];
  readonly #cluster: Cluster;
  readonly #filled: Load;
  /** The file to damage, relative to `groups`, and its correct content. */
  readonly #file: string;
  readonly #bytes: Buffer;
  #turn = 0;

  constructor(cluster: Cluster, filled: Load) {
    this.#cluster = cluster;
    this.#filled = filled;
    [this.#file = ""] = dataFilesIn(cluster.node(1).spec.dataDirectory);
    this.#bytes = readFileSync(this.#pathAt(cluster.node(1)));
    if (Math.ceil(this.#bytes.length / repairBlockBytes(this.#bytes.length)) < LEAST_BLOCKS)
      throw new Error(`${this.#file} has only ${this.#bytes.length} bytes`);
  }

  #pathAt(node: NodeProcess): string {
    return `${node.spec.dataDirectory}/groups/${this.#file}`;
  }

  /** Returns false if no node reached the target. */
  async kill(target: Target, how: RepairCase): Promise<boolean> {
    for (let hit = 1; ; hit++) {
      const roles = await this.#nextRoles(how);
      const hasDied = await this.#repair({ ...target, hit }, how, roles).catch((error: unknown) => {
        const logs = this.#cluster.nodes.map((node) => `node ${node.number}:\n${node.logTail()}`);
        const story = `${target.name} (${hit}), node ${roles.mended.number} is mended, ${JSON.stringify(how)}`;
        throw new Error([String(error), story, ...logs].join("\n"), { cause: error });
      });
      if (!hasDied || how.isAtEachPass !== true) return hasDied || hit > 1;
    }
  }

  /** Repairs the nodes round-robin, to cover both leaders and followers. */
  async #nextRoles({ dies }: RepairCase): Promise<Roles> {
    const cluster = this.#cluster;
    const mended = cluster.node((this.#turn++ % cluster.nodes.length) + 1);
    const name = groupName(Number(dirname(this.#file)));
    const { replicas = [] } = (await cluster.status()).groups.find(({ group }) => group === name) ?? {};
    // The repaired node requests data from the other replicas in this order.
    const [giver, other] = replicas.map(({ node }) => cluster.node(node)).filter((node) => node !== mended);
    if (giver === undefined || other === undefined) throw new Error(`${name} has no three replicas`);
    if (dies === "mended" || dies === "asked")
      return { mended, asked: dies === "asked" ? mended : other, victims: [mended], witness: other };
    return { mended, asked: mended, victims: dies === "giver" ? [giver] : [giver, other], witness: mended };
  }

  /** Damages the file and runs a repair. Returns false if the job ended before the victims reached the target. */
  async #repair(target: Target, how: RepairCase, roles: Roles): Promise<boolean> {
    const { mended, victims, witness } = roles;
    const { since: last } = await jobAt(witness);
    const { name, hit } = how.first === undefined ? target : { name: how.first, hit: 1 };
    const die = { name, hit, ...(how.behind !== undefined && { behind: how.behind }) };
    flip(this.#pathAt(mended), this.#bytes.length >>> 1);
    for (const node of victims) await node.order({ die });
    const isAcknowledged = await order(how, roles);
    const isOver = async () => isDone(await jobAt(witness), last);
    await eventually(
      "a node dies, or the job ends",
      async () => victims.every((node) => !node.isRunning) || (await isOver()),
      { limitMs: STEP_MS },
    );
    for (const node of victims) if (node.isRunning) await node.order({});
    const dead = victims.filter((node) => !node.isRunning);
    for (const node of dead) await this.#startAgain(node, { ...target, name, hit }, target);
    await this.#cluster.ready();
    // A request may be lost only if it was not acknowledged and no node has recorded it.
    if (!isAcknowledged && (await jobAt(witness)).since === last) await order(how, roles);
    await eventually("the job ends by itself", isOver, { limitMs: END_MS }).catch(async (error: unknown) => {
      throw new Error(`${String(error)}: ${JSON.stringify(await jobAt(witness))}`);
    });
    await this.#requireWhole(mended);
    return dead.length === victims.length;
  }

  /** Restarts a node. If it died at an earlier failpoint, it must reach the target during startup. */
  async #startAgain(node: NodeProcess, diedAt: Target, target: Target): Promise<void> {
    this.kills.push(await died(node, diedAt));
    if (diedAt.name !== target.name) {
      node.start(target);
      if (!(await endsWithin(node, STEP_MS))) throw new Error(`node ${node.number} has started without dying`);
      this.kills.push(await died(node, target));
    }
    node.start();
  }

  /** Checks the file before the rows, because a query would also trigger a repair. */
  async #requireWhole(mended: NodeProcess): Promise<void> {
    const path = this.#pathAt(mended);
    if (!readFileSync(path).equals(this.#bytes)) throw new Error(`the job is done, and ${path} is still damaged`);
    // After a restart, a node reports a file as repaired only once it has read it again.
    await eventually(
      "the job calls the file mended",
      async () => (await jobAt(mended)).damages.every(({ isMended }) => isMended),
      { limitMs: STEP_MS },
    );
    await eventually(
      "no copy is left behind",
      async () => {
        const incoming = readdirSync(dirname(path)).filter((name) => name.endsWith(".incoming"));
        return incoming.length + readdirSync(`${mended.spec.dataDirectory}/repair`).length === 0;
      },
      { limitMs: STEP_MS },
    );
    await this.#cluster.ready();
    await this.#cluster.caughtUp();
    // Reads avoid a repaired replica until its next maintenance, which runs once per second.
    await eventually("the repaired replica serves reads", () => readsLocally(mended.rpc, this.#filled), {
      limitMs: STEP_MS,
    });
    const { lostRows, wrongRows, examples } = await lossOf(this.#cluster, this.#filled);
    if (lostRows + wrongRows > 0) throw new Error(`${lostRows} rows lost, ${wrongRows} wrong:\n${examples.join("\n")}`);
  }
}

function jobAt(node: NodeProcess): Promise<JobReport> {
  return operate<JobReport>(addressOf(node.rpc), { do: "job" });
}

/** The job's state can be "done" while a node is down, so the state of each node is checked too. */
function isDone({ state, since, nodes }: JobReport, sinceOfLast: string | undefined): boolean {
  return since !== sinceOfLast && state === "done" && nodes.every((node) => node.state === "done");
}

/** Requests the repair, and then kills nodetool. Returns false if the node died before acknowledging the request. */
async function order({ repair }: RepairCase, { asked, mended }: Roles): Promise<boolean> {
  const { host, port } = addressOf(asked.rpc);
  const options = {
    partial: [],
    slow: ["--limit", String(SLOW_BYTES_PER_SECOND)],
    full: ["--full", "--node", String(mended.number)],
  }[repair];
  const program = new Script("nodetool.sh", ["-h", host, "-p", String(port), "repair", ...options]);
  await eventually(
    "the order is answered",
    async () => program.err.includes(ACKNOWLEDGED) || program.child.exitCode !== null,
    { limitMs: STEP_MS },
  ).finally(() => program.end());
  if (program.err.includes(ACKNOWLEDGED)) return true;
  if (await endsWithin(asked, STEP_MS)) return false;
  throw new Error(`node ${asked.number} lives, and has not taken the order: ${program.err}`);
}
