import { operate, parseAddress } from "@ringtide/client";
import { VERSION } from "@ringtide/common";
import { eventually, isFull } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { caughtUp } from "../../support/cluster.ts";
import { CountingQuery } from "../../support/counting-query.ts";
import { askAsIotdb, comparedFrom, groupsFor, readAsUser, verifiedFrom } from "../support/asking.ts";
import { Exporter } from "../support/exporter.ts";
import { fileFormatsIn } from "../support/file-formats.ts";
import { HOSTS } from "../support/hosts.ts";
import { linesAreWritten } from "../support/line-protocol.ts";
import { becomesReadOnly, refusesNewMaintenance } from "../support/maintenance.ts";
import { isBefore } from "../support/releases.ts";
import { SyncPartner } from "../support/sync-partner.ts";
import { tagSetsAreRefused, tagSetsWork } from "../support/tag-sets.ts";
import {
  childSeriesAreListed,
  createUntagged,
  tagQueriesAreRefused,
  tagsAreFound,
  tagsAreRefused,
  tagsWork,
  wordsAreFound,
} from "../support/tags.ts";
import { setTemplate, templatesAreRefused, templateWorks } from "../support/templates.ts";
import { usageIsRefused, usageWorks } from "../support/usage.ts";
import type { MixedCluster } from "./mixed-cluster.ts";

/** The expected responses of a cluster in which only some nodes are upgraded. */
export interface WhileMixed {
  /** The version that a released node reports for itself, and the version that it shows for other nodes. */
  readonly reports: { readonly itself: string | null; readonly others: string | undefined };
  /** The status that an IoTDB client gets for a path with a wildcard. */
  readonly wildcard: number;
  /** The error code from creating a user and reading as that user, or "". */
  readonly user: string;
}

/** The cluster, and the programs that run alongside it once its first node is upgraded. */
interface Site {
  readonly cluster: MixedCluster;
  readonly first: NodeProcess;
  readonly second: NodeProcess;
  readonly partner: SyncPartner;
  readonly exporter: Exporter;
}

/** Checks that the features of cluster version 3 are rejected while the second node runs a release before 0.3.0. */
async function refusesVersion3({ cluster, first, second, partner, exporter }: Site, hasUsers: boolean): Promise<void> {
  expect(await verifiedFrom(first), "old nodes do not know what that is").toEqual(["done", "unknown", "unknown"]);
  expect(await comparedFrom(first)).toBe("not compared");
  // Old replicas cannot filter results by a user's privileges.
  if (hasUsers) expect(await groupsFor("early", first)).toBe("NO_PERMISSION");
  await refusesNewMaintenance(first);
  await expect(CountingQuery.create([first.rpc])).rejects.toThrow(
    /^continuous queries can be created once .*node 2 (runs 0\.[12]\.0|does not answer)/,
  );
  const refused = operate(parseAddress(first.rpc), { do: "acceptLoss", file: "16-1.tsfile", losesOthers: false });
  await expect(refused, "old replicas cannot replace files").rejects.toMatchObject({ code: "UNSUPPORTED" });
  await tagsAreRefused(first.rpc);
  await templatesAreRefused(first.rpc);
  await partner.isRefused();
  expect((await exporter.create()).err).toMatch(/^UNSUPPORTED: .*node 2 (runs 0\.[12]\.0|does not answer)/);
  for (const at of [first, second])
    expect((await cluster.backUp(at)).err).toBe("UNSUPPORTED: backups can be made once all nodes have this version\n");
  cluster.say("what needs cluster version 3 is refused");
}

/** Checks that the only upgraded node rejects the features of cluster version 4. */
async function refusesVersion4(cluster: MixedCluster, upgraded: NodeProcess): Promise<void> {
  const hasVersion3 = !isBefore(cluster.release, "0.3.0");
  await tagQueriesAreRefused(upgraded.rpc);
  await tagSetsAreRefused(upgraded, hasVersion3);
  await usageIsRefused(upgraded, hasVersion3);
  cluster.say("tag sets, the new functions and InfluxQL are refused");
}

async function usesVersion4(cluster: MixedCluster, asked: NodeProcess): Promise<void> {
  await tagSetsWork(cluster.nodes);
  await usageWorks(asked);
  cluster.say("tag sets, the new functions and InfluxQL work");
}

function replicasAgree(at: NodeProcess, when: string): Promise<void> {
  return eventually(`all replicas agree ${when}`, async () => (await comparedFrom(at)) === "agrees");
}

/** Checks that verification, users, sync and backups work. `user` was created by `readAsUser`. */
async function operates({ cluster, first, second, partner }: Site, user: string): Promise<void> {
  expect(await verifiedFrom(second)).toEqual(["done", "done", "done"]);
  await replicasAgree(second, "on what they had before the upgrade");
  expect(await groupsFor(user, first)).toBe("root.iotdb");
  await partner.hasAll([`root.iotdb.${user}`, ...cluster.loads.map(({ name }) => `root.load.${name}`)]);
  await partner.hasHosts(cluster.hosts);
  expect(await cluster.backUp(second)).toMatchObject({ code: 0 });
  cluster.say("the replicas agree, sync works in both directions, and a backup is made");
}

/** Starts to use the features of cluster version 3. The export and the continuous query keep running afterward. */
async function startsVersion3({ cluster, second, exporter }: Site): Promise<CountingQuery> {
  await tagsWork(cluster.addresses);
  await setTemplate(second.rpc);
  await templateWorks("first", cluster.addresses);
  expect(await exporter.create()).toMatchObject({ code: 0 });
  expect(await exporter.create(HOSTS)).toMatchObject({ code: 0 });
  await exporter.follows(1);
  const counting = await CountingQuery.create(cluster.addresses);
  cluster.say("tags, a template, an export and a continuous query work");
  return counting;
}

/** For a release without exports and continuous queries: starts them, and restarts current nodes under them. */
async function startsVersion3AndRestarts(site: Site): Promise<CountingQuery> {
  const { cluster } = site;
  const counting = await startsVersion3(site);
  const runner = cluster.nodes[(await counting.node()) - 1] as NodeProcess;
  for (const node of isFull ? cluster.nodes : [runner]) await cluster.replace(node, "today");
  return counting;
}

/** The second step: sync, export and backup with one node upgraded. */
export interface MixedStep {
  operateMixed(): Promise<LaterSteps>;
}

/** The steps that follow the second one, in their order. */
export interface LaterSteps {
  replaceSecondNode(): Promise<void>;
  replaceLastNode(): Promise<void>;
  useNewFeatures(): Promise<void>;
}

/** Upgrades the first node of a running cluster. */
export async function replaceFirstNode(cluster: MixedCluster, whileMixed: WhileMixed): Promise<MixedStep> {
  const { release } = cluster;
  const [first, second, third] = cluster.seeds;

  await cluster.replace(first, "today");
  const { itself, others } = whileMixed.reports;
  await cluster.showsVersions(first, [VERSION, itself, itself]);
  await cluster.showsVersions(second, [others && VERSION, others, others]);
  await cluster.compare("one");
  expect(await askAsIotdb(first, "early")).toBe(whileMixed.wildcard);
  expect(await readAsUser("early", first, second)).toBe(whileMixed.user);
  await linesAreWritten(first, cluster);
  cluster.say("line protocol is written through the upgraded node");
  await createUntagged(first.rpc);
  if (!isBefore(release, "0.2.0")) await childSeriesAreListed(first.rpc);
  if (isBefore(release, "0.4.0")) await refusesVersion4(cluster, first);
  else await usesVersion4(cluster, first);
  expect(cluster.failures).toEqual([]);
  return { operateMixed: () => operateMixed(cluster, [first, second, third], whileMixed) };
}

async function operateMixed(
  cluster: MixedCluster,
  [first, second, third]: readonly [NodeProcess, NodeProcess, NodeProcess],
  whileMixed: WhileMixed,
): Promise<LaterSteps> {
  const { release, nodes } = cluster;
  const partner = await SyncPartner.start(first, ["root.iotdb", "root.load", HOSTS]);
  cluster.beforeEnd.push(() => partner.end());
  const exporter = await Exporter.start(cluster.home, nodes);
  cluster.beforeEnd.push(() => exporter.end());
  const site = { cluster, first, second, partner, exporter };
  let counting: CountingQuery | undefined;
  if (isBefore(release, "0.3.0")) await refusesVersion3(site, whileMixed.user === "");
  else {
    counting = await startsVersion3(site);
    await operates(site, "early");
  }
  expect(cluster.failures).toEqual([]);
  return {
    replaceSecondNode: () => replaceSecondNode(site, third, counting),
    replaceLastNode: () => replaceLastNode(cluster),
    useNewFeatures: () => useNewFeatures(site, third, counting),
  };
}

async function replaceSecondNode(site: Site, third: NodeProcess, running: CountingQuery | undefined): Promise<void> {
  const { cluster, second } = site;
  const { release } = cluster;
  await cluster.replace(third, "released");
  await cluster.replace(second, "today");
  await cluster.compare("two");
  if (isBefore(release, "0.4.0")) {
    expect(await running?.points(), "an earlier release would drop them from the meta state").toBeUndefined();
    await tagSetsAreRefused(second, !isBefore(release, "0.3.0"));
    expect(await fileFormatsIn(cluster.home), "the earlier release could not read packs").toEqual({
      versions: [2],
      members: 0,
    });
  }
  expect(cluster.failures).toEqual([]);
}

async function replaceLastNode(cluster: MixedCluster): Promise<void> {
  await cluster.upgradeFirst(cluster.seeds.length);
  await caughtUp(cluster.addresses);
  await cluster.compare("all");
  expect(cluster.failures).toEqual([]);
}

async function useNewFeatures(site: Site, third: NodeProcess, running: CountingQuery | undefined): Promise<void> {
  const { cluster, second, partner, exporter } = site;
  await usesVersion4(cluster, third);
  expect(await askAsIotdb(third, "late")).toBe(200);
  // Clients without a login keep working: the old client writes until the end.
  expect(await readAsUser("late", third, second)).toBe("");
  // Sync flushes every few seconds. What follows must also cover the rows in these files.
  await eventually("new files have packs", async () => (await fileFormatsIn(cluster.home)).members > 0);
  cluster.say("new files have packs");
  await operates(site, "late");
  await partner.end();
  const counting = running ?? (await startsVersion3AndRestarts(site));
  await exporter.follows(2);
  await exporter.hasHosts(cluster.hosts);
  await exporter.end();
  await counting.catchesUp();
  await expect.poll(() => counting.points()).toBe(1n);
  await counting.drop();
  cluster.say("the export and the continuous query have gone on through restarts");
  expect(cluster.failures).toEqual([]);
}

/** Runs after the `LaterSteps`, whose load is still running. */
export async function addNode(cluster: MixedCluster): Promise<void> {
  const { nodes } = cluster;
  expect(nodes.map(({ version }) => version)).toEqual(["today", "today", "today"]);
  const [first, second] = nodes as [NodeProcess, NodeProcess];
  const joining = await cluster.join();
  await cluster.compare("joined");
  await tagsAreFound(cluster.addresses);
  await wordsAreFound(cluster.addresses);
  await templateWorks("joined", cluster.addresses);
  await replicasAgree(second, "after splits and moves");
  await cluster.stopLoads();
  expect(cluster.failures).toEqual([]);
  await becomesReadOnly(first, joining);
  for (const node of nodes) expect(node.log).not.toContain("replicas differ");
}
