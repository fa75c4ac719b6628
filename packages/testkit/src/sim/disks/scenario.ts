import type { Session } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";
import { Violation } from "../checks/violation.ts";
import { RECOVERY_LIMIT_MS, settle, untilNewestVersion } from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { SMALL_SIZES } from "../sim-config.ts";
import * as events from "./disk-events.ts";
import { DiskSite } from "./disk-site.ts";

const KIB = 1024;
const DEVICES = 24;
const TIMEOUT_MS = 5000;
const EVENTS_PER_SEED = 8;
const EVENTS: readonly events.DiskEvent[] = [
  ...Array.from({ length: 6 }, () => events.replicaMoves),
  ...[events.diskAdded, events.diskLost, events.diskNotMounted].flatMap((event) => [event, event]),
  ...[events.diskFills, events.nodeFallsBehind, events.nodeJoins],
];
/** A disk hangs in every n-th seed. That takes a minute, which is as long as the rest of a seed. */
const HANG_EVERY = 8;

/**
 * Runs a cluster whose nodes have up to three disks under writes, while replicas move and disks are added, fill up, are
 * unmounted and are lost.
 */
export async function runDisks({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const changes = {
    ...SMALL_SIZES,
    memtableCloseBytes: 8 * KIB,
    maxNumberOfPersistRaftLogFiles: 1,
    diskLowWaterBytes: 256 * KIB,
    diskReserveBytes: 64 * KIB,
    // At the lower rate, flushes and compactions change a replica's files while they are copied.
    snapshotBytesPerSecond: random.pick([32 * KIB, 4096 * KIB]),
  };
  const cluster = new SimCluster({ seed, world, changes });
  const site = new DiskSite({ cluster, random, coverage, say });
  await story(site, seed % HANG_EVERY === 0);
  return coverage.get("row written");
}

async function story(site: DiskSite, hasHang: boolean): Promise<void> {
  const { cluster, random, coverage } = site;
  for (const node of cluster.nodes) for (let added = random.pick([0, 1, 1, 2]); added > 0; added--) site.addDisk(node);
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const { session, process } = await cluster.runFor(cluster.connect(), RECOVERY_LIMIT_MS);
  const writer = new Writer(session, process.clock, random.fork());
  const work = writer.run();
  work.catch(() => undefined); // its errors are handled below
  await cluster.run(5000);
  const drawn = Array.from({ length: EVENTS_PER_SEED }, () => random.pick(EVENTS));
  for (const event of hasHang ? [events.diskHangs, ...drawn] : drawn) {
    await event(site, random.pick(cluster.nodes));
    await cluster.run(random.between(0, 2000));
    await recover(site);
  }
  writer.stop();
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  coverage.add("row written", writer.acknowledged.length);
  await cluster.runFor(writer.check(), RECOVERY_LIMIT_MS);
  // Comparing needs open replicas, and a node that has just started does not move any.
  for (const node of cluster.nodes) node.losePower();
  await recover(site);
  await requireEqualReplicas(cluster, session);
  for (const node of cluster.nodes) site.checkFolders(node);
  await cluster.runFor(writer.check(), RECOVERY_LIMIT_MS);
  site.judge();
}

async function recover(site: DiskSite): Promise<void> {
  const failed = site.cluster.nodes.find(({ state }) => state === "failed");
  site.judge();
  if (failed !== undefined)
    throw new Violation("no node ends without a reason", `${failed.name}: ${failed.failure?.message}`);
  await settle(site.cluster).finally(() => site.judge());
}

/** Writes rows of text that does not compress, so that replicas soon have files. */
class Writer {
  readonly acknowledged: number[] = [];
  readonly #texts = new Map<number, string>();
  readonly #session: Session;
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  #isStopped = false;

  constructor(session: Session, clock: Clock, random: SeededRandom) {
    this.#session = session;
    this.#clock = clock;
    this.#random = random;
  }

  async run(): Promise<void> {
    for (let time = 1; !this.#isStopped; time++) {
      const text = Array.from({ length: 100 }, () => this.#random.unit().toString(36).slice(2)).join("");
      this.#texts.set(time, text);
      const sql = `INSERT INTO root.disks.d${time % DEVICES}(time, v) VALUES (${time}, '${text}')`;
      try {
        await withDeadline(this.#clock, TIMEOUT_MS, (signal) => this.#session.execute(sql, { signal }));
        this.acknowledged.push(time);
      } catch (error) {
        if (!(error instanceof RingtideError)) throw error;
      }
      await sleep(this.#clock, this.#random.between(0, 250));
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async check(): Promise<void> {
    const result = await this.#session.execute("SELECT v FROM root.disks.*", { consistency: "strong" });
    const rows = await result.toArray();
    const found = new Map(rows.map(({ time, values }) => [Number(time), values.find((value) => value !== null)]));
    const lost = this.acknowledged.filter((time) => found.get(time) !== this.#texts.get(time));
    if (lost.length > 0) throw new Violation("no acknowledged write is lost", `the rows at ${lost.join(", ")}`);
  }
}
