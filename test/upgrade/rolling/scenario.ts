import { VERSION } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { caughtUp } from "../../support/cluster.ts";
import { CountingQuery } from "../../support/counting-query.ts";
import { askAsIotdb, comparedFrom, groupsFor, readAsUser, verifiedFrom } from "../support/asking.ts";
import { Exporter } from "../support/exporter.ts";
import { fileFormatsIn } from "../support/file-formats.ts";
import { HOSTS } from "../support/hosts.ts";
import { linesAreWritten } from "../support/line-protocol.ts";
import { becomesReadOnly } from "../support/maintenance.ts";
import { PREVIOUS } from "../support/releases.ts";
import { SyncPartner } from "../support/sync-partner.ts";
import { tagSetsWork } from "../support/tag-sets.ts";
import { childSeriesAreListed, createUntagged, tagsAreFound, tagsWork, wordsAreFound } from "../support/tags.ts";
import { setTemplate, templateWorks } from "../support/templates.ts";
import { usageWorks } from "../support/usage.ts";
import type { MixedCluster } from "./mixed-cluster.ts";

/** The cluster, and what runs alongside it once its first node is upgraded. */
export interface Site {
  readonly cluster: MixedCluster;
  readonly partner: SyncPartner;
  readonly exporter: Exporter;
  readonly counting: CountingQuery;
}

function replicasAgree(at: NodeProcess, when: string): Promise<void> {
  return eventually(`all replicas agree ${when}`, async () => (await comparedFrom(at)) === "agrees");
}

/** Checks that verification, users, sync and backups work. `user` was created by `readAsUser`. */
async function operates({ cluster, partner }: Site, user: string): Promise<void> {
  const [first, second] = cluster.seeds;
  expect(await verifiedFrom(second)).toEqual(["done", "done", "done"]);
  await replicasAgree(second, "on what they had before the upgrade");
  expect(await groupsFor(user, first)).toBe("root.iotdb");
  await partner.hasAll([`root.iotdb.${user}`, ...cluster.loads.map(({ name }) => `root.load.${name}`)]);
  await partner.hasHosts(cluster.hosts);
  expect(await cluster.backUp(second)).toMatchObject({ code: 0 });
  cluster.say("the replicas agree, sync works in both directions, and a backup is made");
}

export async function replaceFirstNode(cluster: MixedCluster): Promise<void> {
  const [first, second] = cluster.seeds;
  await cluster.replace(first, "today");
  for (const asked of [first, second]) await cluster.showsVersions(asked, [VERSION, PREVIOUS.number, PREVIOUS.number]);
  await cluster.compare("one");
  expect(await askAsIotdb(first, "early")).toBe(200);
  expect(await readAsUser("early", first, second)).toBe("");
  await linesAreWritten(first, cluster);
  cluster.say("line protocol is written through the upgraded node");
  await createUntagged(first.rpc);
  await childSeriesAreListed(first.rpc);
  await tagSetsWork(cluster.nodes);
  await usageWorks(first);
  expect(cluster.failures).toEqual([]);
}

/** Starts sync, an export and a continuous query, which keep running during the later steps. */
export async function startPipelines(cluster: MixedCluster): Promise<Site> {
  const [first, second] = cluster.seeds;
  const partner = await SyncPartner.start(first, ["root.iotdb", "root.load", HOSTS]);
  cluster.beforeEnd.push(() => partner.end());
  const exporter = await Exporter.start(cluster.home, cluster.nodes);
  cluster.beforeEnd.push(() => exporter.end());
  await tagsWork(cluster.addresses);
  await setTemplate(second.rpc);
  await templateWorks("first", cluster.addresses);
  expect(await exporter.create()).toMatchObject({ code: 0 });
  expect(await exporter.create(HOSTS)).toMatchObject({ code: 0 });
  await exporter.follows(1);
  const site = { cluster, partner, exporter, counting: await CountingQuery.create(cluster.addresses) };
  cluster.say("tags, a template, an export and a continuous query work");
  await operates(site, "early");
  expect(cluster.failures).toEqual([]);
  return site;
}

export async function replaceSecondNode(cluster: MixedCluster): Promise<void> {
  const [, second, third] = cluster.seeds;
  await cluster.replace(third, "released");
  await cluster.replace(second, "today");
  await cluster.compare("two");
  expect(cluster.failures).toEqual([]);
}

export async function replaceLastNode(cluster: MixedCluster): Promise<void> {
  await cluster.upgradeFirst(cluster.seeds.length);
  await caughtUp(cluster.addresses);
  await cluster.compare("all");
  expect(cluster.failures).toEqual([]);
}

export async function useUpgradedCluster(site: Site): Promise<void> {
  const { cluster, partner, exporter, counting } = site;
  const [, second, third] = cluster.seeds;
  await tagSetsWork(cluster.nodes);
  await usageWorks(third);
  expect(await askAsIotdb(third, "late")).toBe(200);
  // Clients without a login keep working: the old client writes until the end.
  expect(await readAsUser("late", third, second)).toBe("");
  // Sync flushes every few seconds. What follows must also cover the rows in these files.
  await eventually("new files have packs", async () => (await fileFormatsIn(cluster.home)).members > 0);
  cluster.say("new files have packs");
  await operates(site, "late");
  await partner.end();
  await exporter.follows(2);
  await exporter.hasHosts(cluster.hosts);
  await exporter.end();
  await counting.catchesUp();
  await expect.poll(() => counting.points()).toBe(1n);
  await counting.drop();
  cluster.say("the export and the continuous query have gone on through restarts");
  expect(cluster.failures).toEqual([]);
}

/** Runs last, while the load is still running. */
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
