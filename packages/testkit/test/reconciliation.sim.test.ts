import { META_GROUP } from "@ringtide/common";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";

it("nodes log what a lost leader left: the index that a majority has, and the entries that only it had", async () => {
  const cluster = new SimCluster({ seed: 5 });
  await cluster.form();
  const { network, logs } = cluster.world;
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  await cluster.runFor(session.execute("SET STORAGE GROUP TO root.before"), 10_000);
  // The leader would otherwise propose the newest encoder while it is cut off.
  const isSettled = () =>
    cluster.nodes.every(({ node }) => node?.cluster.metaState.encoderVersion === NEWEST_ENCODER_VERSION);
  await cluster.runUntil(isSettled, 20_000, "the cluster uses its newest versions");
  const leads = ({ node }: (typeof cluster.nodes)[number]) =>
    node?.cluster.replica(META_GROUP)?.raft.status().leaderReady === true;
  const leader = cluster.nodes.find(leads);
  if (leader === undefined) throw new Error("the meta group has no leader");
  const others = cluster.nodes.filter((node) => node !== leader);
  const commit = leader.node?.cluster.replica(META_GROUP)?.raft.status().commit ?? 0;

  network.partition(
    [leader.name],
    others.map(({ name }) => name),
  );
  leader.node?.cluster.coordinator
    .writeMeta(undefined, { kind: "createStorageGroup", path: "root.lost" })
    .catch(() => undefined);
  await cluster.runUntil(() => others.some(leads), 20_000, "another node leads");
  network.healAll();
  const found = (message: string) =>
    logs.lines.filter((line) => line.message === message && line.fields["group"] === "meta");
  const dropped = "uncommitted entries dropped";
  await cluster.runUntil(() => found(dropped).length > 0, 20_000, "the old leader drops its entry");

  expect(found(dropped)).toMatchObject([
    { process: leader.name, fields: { from: commit + 1, through: commit + 1, count: 1 } },
  ]);
  const isAgreed = () => found("new leader's log replicated to a majority").at(-1)?.fields["through"] === commit + 1;
  await cluster.runUntil(isAgreed, 20_000, "the new leader says up to where a majority has its log");
});
