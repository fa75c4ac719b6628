import { NodeFiles } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";
import { SeededRandom, type SimClusterOptions, type SimNode } from "../src/index.ts";
import { settle, splitGroups, untilNewestVersion } from "../src/sim/plain-cluster.ts";

/** These are too short to be compressed, which finding `KEPT` confirms. */
const SECRET = "secret-7f3a91";
const KEPT = "public-52c8e0";
const DELETE = "DELETE FROM root.a.*.t WHERE time = 2";

function filesOf({ machine }: SimNode): NodeFiles {
  return new NodeFiles(machine.disk, "/data");
}

function filesWith(text: string, node: SimNode, path = "/data"): string[] {
  const { disk } = node.machine;
  const found = disk.tree.find(path);
  if (found !== undefined && "names" in found)
    return Array.from(found.names.keys()).flatMap((name) => filesWith(text, node, `${path}/${name}`));
  return Buffer.from(disk.content(path)).includes(text) ? [`${node.name}:${path}`] : [];
}

async function withSecret(options: Partial<SimClusterOptions>) {
  const at = await backingUp({ changes: {}, ...options });
  await untilNewestVersion(at.cluster, 60_000);
  await at.sql(...DEVICES.map((d) => `INSERT INTO ${d}(time, t) VALUES (2, '${SECRET}'), (3, '${KEPT}')`), "FLUSH");
  const find = (text: string, nodes = at.cluster.nodes) => nodes.flatMap((node) => filesWith(text, node));
  expect(find(SECRET).join()).toContain(".tsfile");
  const purgeAndCheck = async () => {
    await at.sql("PURGE DELETIONS");
    expect(find(SECRET)).toEqual([]);
    expect(find(KEPT).join()).toContain(".tsfile");
    expect(await at.rows("SELECT t FROM root.a.* ALIGN BY DEVICE")).toEqual(
      DEVICES.map((d) => `3 ${d} ${KEPT}`).sort(),
    );
  };
  return { ...at, find, purgeAndCheck, purge: () => refusal(at.sql("PURGE DELETIONS")) };
}

it("erases with undo_hours=0, from files that FULL MERGE skips, and rewrites no other file", async () => {
  const at = await withSecret({ nodes: 1, flags: { undo_hours: "0" }, changes: { compactionMaxBytes: 100 } });
  await at.sql("INSERT INTO root.b.d(time, t) VALUES (2, 'unaffected')", "FLUSH", DELETE, "FULL MERGE");
  const unaffected = at.find("unaffected").filter((path) => path.endsWith(".tsfile"));
  await at.purgeAndCheck();
  expect(at.find("unaffected")).toEqual(unaffected);
});

it("erases a database that was dropped a moment ago", async () => {
  const at = await withSecret({ nodes: 1 });
  await at.sql("DROP DATABASE root.a", "PURGE DELETIONS");
  expect(at.find(SECRET)).toEqual([]);
});

it("names an offline node, keeps no log for it, and finishes when it is back", async () => {
  const at = await withSecret({ nodes: 3 });
  const offline = at.cluster.node(2);
  offline.kill();
  await at.sql(`INSERT INTO root.a.d0(time, t) VALUES (2, '${SECRET}')`, DELETE);
  expect(await at.purge()).toMatch(/^PURGE_INCOMPLETE: .* on disk\. Node 3: /);
  expect(at.find(SECRET, at.cluster.nodes.slice(0, 2))).toEqual([]);
  expect(at.find(SECRET, [offline])).not.toEqual([]);
  offline.start();
  await at.cluster.runUntil(() => offline.state === "runs", 60_000, "the node is back");
  await at.cluster.run(2000);
  await at.purgeAndCheck();
});

it("erases from the files that groups share after a split", async () => {
  const at = await withSecret({ nodes: 3 });
  const added = at.cluster.addNode();
  added.renew({ replace: false });
  added.start();
  await at.cluster.runUntil(() => splitGroups(at.cluster) > 0, 60_000, "a group splits");
  await at.sql(DELETE);
  const outcome = await at.purge();
  if (outcome === "no error") expect(at.find(SECRET)).toEqual([]);
  else expect(outcome).toContain("has split or moved");
  await settle(at.cluster);
  await at.purgeAndCheck();
});

it.each(["unused/16-1", "backup-links/16-1"])("names an old file in %s, and leaves it there", async (folder) => {
  const at = await withSecret({ nodes: 1 });
  const files = filesOf(at.cluster.node(0));
  const path = at.find(SECRET).find((one) => one.endsWith(".tsfile")) ?? "";
  files.write(`${folder}/${path.split("/").at(-1)}`, SECRET);
  await at.sql(DELETE);
  expect(await at.purge()).toMatch(new RegExp(`^PURGE_INCOMPLETE: .*Node 1: .*/data/${folder}`));
  files.remove(folder);
  await at.purgeAndCheck();
});

it("stops at KILL QUERY, and finishes when it is repeated in read-only mode", async () => {
  const at = await withSecret({ nodes: 1 });
  await at.sql(DELETE);
  const { session } = await at.during(at.cluster.connect());
  const outcome = refusal(session.execute("PURGE DELETIONS"));
  await at.cluster.run(100);
  await at.sql("KILL QUERY");
  expect(await at.during(outcome)).toMatch(/^QUERY_/);
  await at.sql("SET SYSTEM TO READONLY");
  await at.purgeAndCheck();
});

it("reports a disk without space for the rewritten file", async () => {
  const at = await withSecret({ nodes: 1 });
  const random = new SeededRandom(1);
  for (let time = 0; time < 20; time++) {
    const text = Buffer.from(Array.from({ length: 15_000 }, () => 256 * random.unit())).toString("base64");
    await at.sql(`INSERT INTO root.big.d(time, s) VALUES (${time}, '${text}')`);
  }
  await at.sql("FLUSH", DELETE, "DELETE FROM root.big.d.s WHERE time = 0", "FLUSH");
  const { disk } = at.cluster.node(0).machine;
  const { totalBytes } = disk;
  disk.totalBytes = disk.usedBytes + 200_000;
  await at.cluster.run(3000);
  expect(await at.purge()).toMatch(/^PURGE_INCOMPLETE: .*lacks the disk space/);
  disk.totalBytes = totalBytes;
  await at.cluster.run(3000);
  await at.purgeAndCheck();
});
