import type { Row } from "@ringtide/client";
import { hasCode, META_GROUP, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { untilNewestVersion, watchLogs } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { type SimClient, SimCluster } from "../sim-cluster.ts";
import { clientAddress, drawBlockRows } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { changeBetween, LONG_DEVICE, LONG_READ_FLAGS, readLong, writeStableRows } from "./long-reads.ts";
import { NOTICED_MS, Outages } from "./outages.ts";
import { SUBJECTS, type Subject } from "./subjects.ts";

const FAULTS_MS = 60_000;
const LIMIT_MS = 120_000;
const READ_PAUSE_MS = 500;
/** Odd seeds have long reads. Each pauses for up to this time after its first rows, so that most faults hit one. */
const LONG_PAUSE_MS = 20_000;
/** One in this many seeds has five nodes. */
const FIVE_EVERY = 3;

/** The last acknowledged write of a subject. */
interface Acknowledged {
  readonly n: number;
  /** A replica that has applied the log up to here has the write. */
  readonly index: number;
}

/** A client and the only node that it can reach, like an IoTDB client. `only` is undefined if it reaches all. */
interface Reader extends SimClient {
  readonly only: SimNode | undefined;
}

/** Runs a cluster under faults, with clients that read acknowledged writes and long results. */
export async function runReads({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const nodes = seed % FIVE_EVERY === 0 ? 5 : 3;
  const cluster = new SimCluster({
    seed,
    world,
    nodes,
    flags: { default_replica_num: String(nodes), ...LONG_READ_FLAGS },
    blockRows: drawBlockRows(seed),
  });
  watchLogs(cluster, ({ message }) => {
    if (message === "read resumed after its replica failed") coverage.add("read resumed");
  });
  const outages = new Outages(cluster, random.fork(), coverage, say);
  const story = new Story(cluster, outages, coverage);
  await story.run(random, seed % 2 === 1);
  return story.operations;
}

class Story {
  operations = 0;
  readonly #cluster: SimCluster;
  readonly #outages: Outages;
  readonly #coverage: Coverage;
  readonly #acknowledged = new Map<Subject, Acknowledged>();
  #isOver = false;

  constructor(cluster: SimCluster, outages: Outages, coverage: Coverage) {
    this.#cluster = cluster;
    this.#outages = outages;
    this.#coverage = coverage;
  }

  async run(random: SeededRandom, hasLongReads: boolean): Promise<void> {
    const cluster = this.#cluster;
    await cluster.form();
    await untilNewestVersion(cluster, LIMIT_MS);
    const clients = hasLongReads ? await this.#startLongReads(random.fork()) : [];
    for (const subject of SUBJECTS) {
      const writer = await this.#connect(random.pick(cluster.nodes), false);
      // The session that writes reads too.
      clients.push(this.#write(writer, subject, random.fork()), this.#read(writer, [subject], random.fork()));
    }
    for (const node of cluster.nodes)
      clients.push(this.#read(await this.#connect(node, true), SUBJECTS, random.fork()));
    const work = Promise.all(clients);
    work.catch(() => {
      this.#isOver = true; // the error is thrown below
    });
    await cluster.run(2000);
    while (cluster.world.nowMs < FAULTS_MS && !this.#isOver) await this.#outages.next();
    this.#isOver = true;
    await cluster.runFor(work, LIMIT_MS);
  }

  async #connect(node: SimNode, isAlone: boolean): Promise<Reader> {
    const cluster = this.#cluster;
    const process = cluster.addClientProcess();
    const others = cluster.nodes.filter((other) => other !== node).map(({ name }) => name);
    if (isAlone) cluster.world.network.partition([process.owner.name], others);
    // A single-node client waits for its node. The others fail over quickly, so that writes continue during a pause.
    const timeouts = isAlone ? { retryTimeoutMs: 0 } : { requestTimeoutMs: 2000 };
    const client = cluster.connect({ addresses: [clientAddress(node.name)], ...timeouts }, process);
    return { ...(await cluster.runFor(client, LIMIT_MS)), only: isAlone ? node : undefined };
  }

  async #write({ session, process }: Reader, subject: Subject, random: SeededRandom): Promise<void> {
    for (let n = 1; !this.#isOver; n++) {
      const beganMs = this.#cluster.world.nowMs;
      try {
        await session.execute(subject.write(n));
        // After a change, the node that has acknowledged the write may be gone, and its index with it.
        const isKnown = this.#outages.changedMs < beganMs;
        const index = isKnown ? appliedAt(this.#cluster.nodes, subject) : Number.POSITIVE_INFINITY;
        this.#acknowledged.set(subject, { n, index });
      } catch (error) {
        if (!comesOfFault(error)) throw error;
      }
      await sleep(process.clock, random.between(0, 2 * subject.pauseMs));
    }
  }

  async #read(reader: Reader, subjects: readonly Subject[], random: SeededRandom): Promise<void> {
    while (!this.#isOver) {
      await sleep(reader.process.clock, random.between(0, 2 * READ_PAUSE_MS));
      await this.#readOnce(reader, random.pick(subjects), random);
    }
  }

  /** The reader is connected to a follower, so that it can outlive the replica that serves it. */
  async #startLongReads(random: SeededRandom): Promise<Promise<void>[]> {
    const cluster = this.#cluster;
    const writer = await this.#connect(random.pick(cluster.nodes), false);
    await cluster.runFor(writeStableRows(writer.session), LIMIT_MS);
    // A fallback may use any replica, so all must have the rows.
    await cluster.run(1000);
    const follows = ({ node }: SimNode) =>
      node?.cluster.replica(node.cluster.data.placeOf(LONG_DEVICE).group)?.raft.status().role !== "leader";
    const reader = await this.#connect(random.pick(cluster.nodes.filter(follows)), true);
    return [this.#changeLong(writer, random.fork()), this.#readLong(reader, random.fork())];
  }

  async #changeLong({ session, process }: Reader, random: SeededRandom): Promise<void> {
    while (!this.#isOver) {
      await sleep(process.clock, random.between(0, 2 * READ_PAUSE_MS));
      await session.execute(changeBetween(random)).catch((error: unknown) => {
        // A deletion may come before the first insert into its series.
        if (!comesOfFault(error) && !hasCode(error, "PATH_NOT_FOUND")) throw error;
      });
    }
  }

  async #readLong({ session, process, only }: Reader, random: SeededRandom): Promise<void> {
    const draw = () => random.pick([false, true]);
    while (!this.#isOver) {
      await sleep(process.clock, random.between(0, 2 * READ_PAUSE_MS));
      const read = { isDescending: draw(), isLimited: draw(), isByDevice: draw() };
      const beganMs = this.#cluster.world.nowMs;
      try {
        const served = await readLong(session, read, () => sleep(process.clock, LONG_PAUSE_MS / random.between(1, 2)));
        this.#coverage.add("long read");
        if (served !== "leader" && !this.#outages.lackedMajority(only, beganMs - NOTICED_MS))
          throw new Violation(
            "reads fall back only without a majority",
            `a long read from ${Math.round(beganMs)} ms on`,
          );
      } catch (error) {
        if (!comesOfFault(error)) throw error;
        this.#coverage.add("long read failed");
      }
    }
  }

  async #readOnce({ session, only }: Reader, subject: Subject, random: SeededRandom): Promise<void> {
    const last = this.#acknowledged.get(subject);
    if (last === undefined) return;
    const outages = this.#outages;
    const read = random.pick(subject.reads);
    const sql = read.sql(last.n);
    const beganMs = this.#cluster.world.nowMs;
    const wasPaused = only?.isPaused === true;
    const isWithinReach = appliedAt(outages.reachedFrom(only), subject) >= last.index;
    let answer: { readonly rows: readonly Row[]; readonly served: string };
    try {
      const result = await session.execute(sql);
      answer = { rows: await result.toArray(), served: result.served };
    } catch (error) {
      if (!comesOfFault(error)) throw error;
      this.#coverage.add("read failed");
      return;
    }
    this.operations++;
    this.#coverage.add(`read of ${read.kind}`);
    if (wasPaused) this.#coverage.add("read at a paused node");
    const has = read.has(answer.rows, last.n);
    const seen = `${sql}, at ${only?.name ?? "any node"} from ${Math.round(beganMs)} ms on: served by '${answer.served}', ${has ? "with" : "without"} write ${last.n}`;
    if (answer.served === "leader") {
      if (!has) throw new Violation("reads see what was committed before them", seen);
      return;
    }
    this.#coverage.add("fallback");
    if (!outages.lackedMajority(only, beganMs - NOTICED_MS))
      throw new Violation("reads fall back only without a majority", seen);
    if (!isWithinReach || outages.changedMs > beganMs - NOTICED_MS) return;
    this.#coverage.add("fallback with the write within reach");
    if (!has) throw new Violation("a fallback has the writes that a replica within reach has", seen);
  }
}

/** Returns the highest applied index of the subject's group among the serving replicas on these nodes. */
function appliedAt(nodes: readonly SimNode[], { device }: Subject): number {
  const indexes = nodes.map(({ node }) => {
    if (node === undefined) return 0;
    const raft = node.cluster.replica(
      device === undefined ? META_GROUP : node.cluster.data.placeOf(device).group,
    )?.raft;
    return raft?.serves === true ? raft.status().applied : 0;
  });
  return Math.max(...indexes);
}

function comesOfFault(error: unknown): boolean {
  return error instanceof RingtideError && (error.spec.retryable || hasCode(error, "OUTCOME_UNKNOWN"));
}
