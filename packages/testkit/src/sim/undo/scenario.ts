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
  settle,
  splitGroups,
  untilNewestVersion,
  watchLogs,
} from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { clientAddress } from "../sim-config.ts";
import { exportedSite, plainSite, type Site, syncedSite } from "./sites.ts";
import { CHANGING, keysOf, MIRRORED } from "./statements.ts";
import { TrashFaults } from "./trash-faults.ts";
import type { Points } from "./undo-model.ts";
import { UndoingClient } from "./undoing-client.ts";

/** What a seed simulates besides the client. */
interface Theme {
  readonly site?: (context: SeedContext) => Site;
  /** The random faults. */
  readonly kinds?: readonly FaultKind[];
  readonly crashesAtCheckpoint?: true;
  readonly hasWrongClock?: true;
  /** Nodes join, so that groups split and move. */
  readonly grows?: true;
  readonly losesTrash?: true;
}

const CRASHES: readonly FaultKind[] = ["kill", "power loss", "power loss of all", "clean restart", "leader transfer"];
const NETWORK: readonly FaultKind[] = [
  "partition",
  "one-way partition",
  "isolated node",
  "pause",
  "reset connections",
  "slow link",
  "leader transfer",
];
/** Seed 1 has the first theme, and so on in a cycle. */
const THEMES: readonly Theme[] = [
  { crashesAtCheckpoint: true },
  { hasWrongClock: true },
  { losesTrash: true },
  { kinds: CRASHES, crashesAtCheckpoint: true },
  { kinds: NETWORK },
  { kinds: ["kill", "leader transfer"], grows: true },
  { kinds: ["disk full", "slow disk", "kill"], losesTrash: true },
  { kinds: ["kill", "leader transfer"], site: syncedSite },
  { kinds: ["kill", "leader transfer"], site: exportedSite },
  { kinds: [...CRASHES, ...NETWORK], grows: true, losesTrash: true },
];
const ROUNDS = 24;
const ROUND_LIMIT_MS = 600_000;
/** Random faults end after this time, which bounds the cost of a seed. */
const FAULTS_MS = 20_000;
/** The meta leader looks for expired deletions within this time. */
const EXPIRY_CHECK_MS = 11_000;
/** Sync clients wait up to a minute between attempts. */
const COPY_LIMIT_MS = 180_000;

/** Runs a cluster under faults while a client writes, deletes and undoes. */
export async function runUndo(context: SeedContext): Promise<number> {
  const { seed, random, coverage, say } = context;
  const theme = THEMES[(seed - 1) % THEMES.length] as Theme;
  const site = (theme.site ?? plainSite)(context);
  const { cluster } = site;
  watchLogs(cluster, ({ message }) => {
    if (message === "compaction scheduled") coverage.add(message);
    if (message === "UNDO DELETION failed to read a copy of the trash") coverage.add("copy of the trash unreadable");
  });
  const plan = { kinds: theme.kinds ?? [], meanGapMs: random.between(2000, 5000) };
  await story(site, theme, random, { coverage, say, plan, isElastic: false });
  coverage.add("group that has split", splitGroups(cluster));
  return coverage.get("read compared");
}

async function story(site: Site, theme: Theme, random: SeededRandom, options: PlainFaultsOptions): Promise<void> {
  const { cluster, copy } = site;
  const { coverage, say } = options;
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const process = cluster.addClientProcess();
  const opening = cluster.nodes.map(({ name }) => cluster.connect({ addresses: [clientAddress(name)] }, process));
  const sessions = (await cluster.runFor(Promise.all(opening), RECOVERY_LIMIT_MS)).map(({ session }) => session);
  const client = new UndoingClient({
    sessions,
    clock: process.clock,
    random: random.fork(),
    coverage,
    say,
    hasFaults: (theme.kinds ?? theme.crashesAtCheckpoint ?? theme.losesTrash) !== undefined,
    mayLoseTrash: theme.losesTrash === true,
  });
  await cluster.runFor(client.prepare(), RECOVERY_LIMIT_MS);
  await copy?.create();
  // Slow links widen the gap between a leader's read and its restoring write.
  new Troubles(cluster).delayAll(random.pick([5, 10, 20]));
  await runRounds(site, client, theme, random, options);
  await settle(cluster);
  await cluster.runFor(client.compare(), RECOVERY_LIMIT_MS);
  await awaitCopy(site, client.points, coverage);
  await cluster.runFor(client.finish(), ROUND_LIMIT_MS);
  await awaitCopy(site, client.points, coverage);
  for (const { machine } of cluster.nodes) machine.killBeside();
  await requireEqualReplicas(cluster, random.pick(sessions));
}

async function runRounds(
  { cluster, copy }: Site,
  client: UndoingClient,
  theme: Theme,
  random: SeededRandom,
  options: PlainFaultsOptions,
): Promise<void> {
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, options);
  const faults = new TrashFaults(cluster, random.fork(), options);
  if (theme.kinds !== undefined) nemesis.start();
  cluster.world.network.owner.after(FAULTS_MS, "faults end", () => nemesis.stop());
  if (theme.hasWrongClock) faults.advanceClockOfMetaLeader();
  const startMs = cluster.world.nowMs;
  const beforeSecond = (): void => {
    if (theme.kinds?.includes("disk full")) nemesis.begin("disk full");
    else if (theme.losesTrash && random.chance(0.6)) faults.failSaving();
  };
  for (let round = 0; round < ROUNDS; round++) {
    copy?.supervise();
    if (theme.grows && round === 5) joinCluster(cluster.addNode(), { replace: false });
    if (theme.crashesAtCheckpoint && round === 9) faults.crashAtCheckpoint();
    if (random.chance(0.15)) faults.damage(theme.losesTrash ? 0 : 1);
    const work = round % 9 === 0 ? client.deleteTwice({ flushes: round % 2 === 0, beforeSecond }) : client.round();
    await cluster.runFor(work, ROUND_LIMIT_MS);
  }
  if (theme.hasWrongClock) await cluster.run(Math.max(0, startMs + EXPIRY_CHECK_MS - cluster.world.nowMs));
  nemesis.stop();
  faults.stop();
  for (const [kind, count] of nemesis.counts) options.coverage.add(kind, count);
}

/** A copy may keep the points of dropped series, but must have all that the cluster has. */
async function awaitCopy({ cluster, copy }: Site, points: Points, coverage: Coverage): Promise<void> {
  if (copy === undefined) return;
  const present = CHANGING.flatMap(({ devices }) => keysOf(devices)).filter((key) => points.has(key));
  const keys = [...present, ...keysOf(MIRRORED.devices)];
  const untilMs = cluster.world.nowMs + COPY_LIMIT_MS;
  for (;;) {
    copy.supervise();
    await cluster.run(2000);
    const copied = await cluster.runFor(copy.read(), RECOVERY_LIMIT_MS);
    const key = keys.find((one) => copied.get(one) !== points.get(one));
    if (key === undefined) return coverage.add(`${copy.name} compared`);
    if (cluster.world.nowMs > untilMs)
      throw new Violation(
        "copies receive restored points",
        `${key} is ${points.get(key)} in the cluster and ${copied.get(key)} in the ${copy.name}`,
      );
  }
}
