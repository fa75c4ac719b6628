import { groupName } from "@ringtide/common";
import { decodeCommand, type ReplicaStorage } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import type { FaultKind } from "../faults/fault.ts";
import { Troubles } from "../faults/troubles.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  recover,
  splitGroups,
  untilNewestVersion,
  watchLogs,
} from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { ChurningClient } from "../series/churning-client.ts";
import { SimCluster } from "../sim-cluster.ts";
import { SMALL_SIZES } from "../sim-config.ts";
import { failOverInDeletion } from "./failover.ts";
import { FleetClient } from "./fleet-client.ts";
import { WIDENED_MEASUREMENT, WideningClient } from "./widening-client.ts";

const KIB = 1024;
const FAULTS_MS = 25_000;
/** How often new replicas are looked for. */
const STEP_MS = 100;
const KINDS: readonly FaultKind[] = ["kill", "power loss", "partition", "leader transfer", "leader transfer"];

/** Writes row batches under faults, while devices are deleted and expire, and groups split. */
export async function runBatches({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const sizes = { ...SMALL_SIZES, memtableCloseBytes: 32 * KIB };
  const cluster = new SimCluster({
    seed,
    world,
    isSupervised: true,
    changes: { ...sizes, expiryIntervalMs: 500, commitDelayMs: random.pick([0, 0, 100]) },
  });
  // Only one node has a flush thread, so equal replicas show that files do not depend on it.
  cluster.node(0).portWrappers.push((ports) => ({ ...ports, flushCompute: ports.compute }));
  watchLogs(cluster, ({ message, fields }) => {
    if (message === "expired series removed") coverage.add("series expired", Number(fields["series"]));
  });
  const plan = { kinds: KINDS, meanGapMs: random.between(3000, 8000) };
  await story(cluster, random, { coverage, say, plan, isElastic: false });
  return coverage.get("batch written");
}

async function story(cluster: SimCluster, random: SeededRandom, faults: PlainFaultsOptions): Promise<void> {
  const { coverage } = faults;
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const { session, process } = await cluster.runFor(cluster.connect(), RECOVERY_LIMIT_MS);
  const fleet = new FleetClient({ session, clock: process.clock, random: random.fork(), coverage });
  const churn = new ChurningClient({ session, clock: process.clock, random: random.fork(), coverage });
  const widening = new WideningClient({ session, clock: process.clock, random: random.fork(), coverage });
  await cluster.runFor(churn.prepare(), RECOVERY_LIMIT_MS);
  // Slow commits leave deletions in the log that the leader has not applied when the next batch arrives.
  new Troubles(cluster).delayAll(random.pick([10, 40, 100]));
  const stop = new AbortController();
  const work = Promise.all([fleet.run(stop.signal), churn.run(stop.signal), widening.run(stop.signal)]);
  work.catch(() => undefined); // its errors are handled below
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  nemesis.start();
  const ids = new IdCheck(coverage);
  // A batch follows a SPLIT in the log only if it reaches the leader before the SPLIT is committed.
  const watchSplits = splitWatcher(cluster, () => {
    if (!stop.signal.aborted) fleet.writeNow();
  });
  const splitMs = random.between(0, 1.5 * FAULTS_MS);
  for (let ms = 0; ms < FAULTS_MS; ms += STEP_MS) {
    ids.check(cluster);
    watchSplits();
    const { coordinator } = random.pick(cluster.nodes).node?.cluster ?? {};
    // A split may fail under faults, and the coverage counts those that took place.
    if (ms <= splitMs && splitMs < ms + STEP_MS)
      coordinator?.writeMeta(undefined, { kind: "splitGroups", parts: 2 }).catch(() => undefined);
    await cluster.run(STEP_MS);
  }
  await recover(cluster, { nemesis, stop, work, coverage });
  ids.check(cluster);
  await failOverInDeletion(cluster, session, coverage);
  ids.check(cluster);
  coverage.add("group that has split", splitGroups(cluster));
  await cluster.runFor(fleet.check(), RECOVERY_LIMIT_MS);
  await cluster.runFor(widening.check(), RECOVERY_LIMIT_MS);
  await requireEqualReplicas(cluster, session);
}

function replicasOf({ nodes }: SimCluster) {
  return nodes.flatMap(
    ({ node }) => node?.cluster.metaState.table.groups.flatMap(({ group }) => node.cluster.replica(group) ?? []) ?? [],
  );
}

/** Returns a function that begins to watch new replicas. They call `onSplit` when they propose a split. */
function splitWatcher(cluster: SimCluster, onSplit: () => void): () => void {
  const watched = new WeakSet<object>();
  return () => {
    for (const { raft } of replicasOf(cluster)) {
      if (watched.has(raft)) continue;
      watched.add(raft);
      const propose = raft.propose.bind(raft);
      raft.propose = (proposal, timeoutMs) => {
        if (proposal.kind === EntryKind.SPLIT) onSplit();
        return propose(proposal, timeoutMs);
      };
    }
  };
}

/** All rows here have the types of their series, so a replica could decline an insert only for a stale device id. */
class IdCheck {
  readonly #coverage: Coverage;
  readonly #watched = new WeakSet<object>();
  #violation: Violation | undefined;

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  /** Throws what it has found so far, and begins to watch new replicas. */
  check(cluster: SimCluster): void {
    if (this.#violation !== undefined) throw this.#violation;
    for (const replica of replicasOf(cluster)) {
      this.#watch(replica.storage);
      if (this.#watched.has(replica)) continue;
      this.#watched.add(replica);
      // A split replaces the storage and applies the waiting entries in one turn, long before the next check.
      const proceed = replica.raft.proceed.bind(replica.raft);
      replica.raft.proceed = () => {
        this.#watch(replica.storage);
        proceed();
      };
    }
  }

  #watch(storage: ReplicaStorage | undefined): void {
    if (storage === undefined || this.#watched.has(storage)) return;
    this.#watched.add(storage);
    const apply = storage.apply.bind(storage);
    storage.apply = (index, payload) => {
      const { command, epoch } = decodeCommand(payload);
      const inserts = command.kind === "insertBatches" ? command.inserts : [];
      // A widening may come between the lookup of an id and its entry.
      const areNew = inserts.map(
        ({ request, batch }) => storage.isNew(request) && batch.layoutAt(0).measurements[0] !== WIDENED_MEASUREMENT,
      );
      const outcome = apply(index, payload);
      if (outcome.ok && outcome.declined?.some((place) => areNew[place]))
        this.#violation ??= new Violation("every device id is known", `entry ${index} of ${groupName(storage.group)}`);
      for (const { batch } of inserts) {
        const hasIds = batch.devices.some((device) => typeof device === "number");
        if (hasIds)
          this.#coverage.add(epoch < storage.epoch ? "batch with ids behind a split" : "batch with ids applied");
        if (batch.formats.some(({ isNarrow }) => isNarrow)) this.#coverage.add("narrow batch applied");
      }
      return outcome;
    };
  }
}
