import { globSync, readdirSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { connect, type DoctorReport, operate } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { Cluster } from "../robustness/support/cluster.ts";
import { Load } from "../robustness/support/load.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { SMALL_FILES } from "../robustness/support/settings.ts";
import { SmallDisk } from "../robustness/support/small-disk.ts";
import { lossOf, verify } from "../robustness/support/verify.ts";
import { succeeded } from "../support/backups.ts";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../support/cluster.ts";
import { disksOf, move, nodetoolAt, placesOf } from "../support/disks.ts";
import { columnOf, ExportPrograms } from "../support/export/programs.ts";
import { PROJECT, runScript } from "../support/scripts.ts";

/* Three nodes with three small ext4 file systems each, while clients write. The tests build on each other. */

const MIB = 1024 * 1024;
const DISK_MIB = 96;
const LIMIT_MS = 600_000;
const WATER_MARKS = { disk_low_water_bytes: String(8 * MIB), disk_reserve_bytes: String(2 * MIB) };
/** The low transfer rate makes repairs and moves last long enough for doctor to see them. */
const SETTINGS = { ...SMALL_FILES, ...WATER_MARKS, snapshot_bytes_per_second: String(MIB), http_port: "0" };
const REPLICA_BYTES = 5 * MIB;

const mounted: SmallDisk[] = [];
let cluster: Cluster;
let load: Load;

async function mount(sizeMiB = DISK_MIB): Promise<SmallDisk> {
  const disk = await SmallDisk.mount("ext4", sizeMiB);
  mounted.push(disk);
  return disk;
}

function diskOf({ dataDirectories }: NodeProcess, position: number): SmallDisk {
  return mounted.find(({ directory }) => directory === dataDirectories[position]) as SmallDisk;
}

function doctorAt({ rpc }: NodeProcess): Promise<DoctorReport> {
  return operate<DoctorReport>(addressOf(rpc), { do: "doctor" });
}

/** Asks a node until doctor reports a problem or remark, prints it, and returns its text and advice. */
async function doctorSays(name: string, node: NodeProcess): Promise<string> {
  let said: string | undefined;
  await eventually(`doctor reports ${name}`, async () => {
    const { problems, remarks = [] } = await doctorAt(node);
    const found = problems.find(({ problem }) => problem === name) ?? remarks.find(({ remark }) => remark === name);
    said = found && `${found.text} → ${found.advice}`;
    return said !== undefined;
  });
  console.log(`${name}: ${said}`);
  return said ?? "";
}

async function healthy(after: string): Promise<void> {
  await expect.poll(async () => (await doctorAt(cluster.node(1))).problems).toEqual([]);
  await load.goesOn(after);
}

async function replicasPerDisk(node: NodeProcess): Promise<readonly number[]> {
  return (await disksOf(node)).disks.map(({ replicas }) => replicas.length);
}

async function rowCounts(addresses: readonly string[], root = "root"): Promise<readonly number[]> {
  const session = await connect({ addresses });
  try {
    const counts: number[] = [];
    for (const { device } of load.writers) {
      const [row] = await (await session.execute(`SELECT count(v) FROM ${device.replace("root", root)}`)).toArray();
      counts.push(Number(row?.values[0]));
    }
    return counts;
  } finally {
    await session.close();
  }
}

describe.runIf(canTest("nodes with several file systems", "mounts"))(
  "three disks per node",
  { timeout: LIMIT_MS },
  () => {
    beforeAll(async () => {
      cluster = await Cluster.create({ program: "server", settings: SETTINGS });
      for (const node of cluster.nodes)
        node.dataDirectories = [await mount(), await mount(), await mount()].map(({ directory }) => directory);
      await cluster.revive();
      const { addresses } = cluster;
      // Fill the replicas quickly, then write slowly enough for the disks to last.
      const bulk = await Load.start({
        addresses,
        storageGroup: "root.bulk",
        writers: 3,
        rows: 200,
        textBytes: 1000,
        paceMs: 100,
      });
      await eventually("each replica has data files", async () => {
        const { disks } = await disksOf(cluster.node(2));
        return disks.every(({ replicas }) => replicas.every(({ bytes }) => bytes >= REPLICA_BYTES));
      }).finally(() => bulk.stop());
      load = await Load.start({ addresses, writers: 3, textBytes: 50, paceMs: 100 });
    }, LIMIT_MS);
    afterAll(async () => {
      await load?.stop();
      await cluster?.end();
      for (const disk of mounted) await disk.unmount();
    });

    it("puts one replica on each disk", async () => {
      for (const node of cluster.nodes) expect(await replicasPerDisk(node)).toEqual([1, 1, 1]);
      console.log((await nodetoolAt(cluster.node(1), "disks")).out);
    });

    it("one fills: writes continue, and the node moves the replica away", async () => {
      const node = cluster.node(1);
      const disk = diskOf(node, 1);
      await disk.fill();
      const said = await doctorSays("disk-full", cluster.node(2));
      expect(said).toContain(`the disk ${disk.directory} of node 1 is full`);
      expect(said).toContain(`free up space on the file system of ${disk.directory}`);
      await load.goesOn("a disk filled up");
      await expect.poll(async () => (await replicasPerDisk(node))[1]).toBe(0);
      // A disk without replicas no longer stops the node's writes.
      await eventually("the node accepts writes again", () => node.log.includes("disk space recovered"));
      await load.goesOn("the move");
      await caughtUp(cluster.addresses);
      disk.drain();
      await healthy("space was freed");
    });

    it("one is lost: the node exits, and fetches the files once the disk is out of data_dirs", async () => {
      const node = cluster.node(2);
      const disk = diskOf(node, 1);
      await disk.detach();
      expect(await node.ended).toMatchObject({ code: 1 });
      expect(node.logTail(1)).toContain(disk.directory);
      await load.goesOn("a disk was lost");
      // A supervisor would do this.
      node.start();
      expect(await node.ended).toMatchObject({ code: 1 });
      expect(await doctorSays("disk-missing", cluster.node(1))).toContain(`remove ${disk.directory} from data_dirs`);

      node.dataDirectories.splice(1, 1);
      node.start();
      expect(await doctorSays("disk-lost", cluster.node(1))).toContain(`node 2 has lost the disk ${disk.directory}`);
      await healthy("the files were repaired");
      expect((await placesOf(node)).size).toBe(3);
    });

    it("one is not mounted at a start: the node refuses to use the empty mount point", async () => {
      const node = cluster.node(3);
      const disk = diskOf(node, 2);
      const places = await placesOf(node);
      await node.stop();
      await disk.detach();
      await disk.forbidWrites();
      node.start();
      expect(await node.ended).toMatchObject({ code: 1 });
      expect(node.logTail(1)).toMatch(/^DISK_NOT_FOUND: .*mount it/);
      expect(readdirSync(disk.directory)).toEqual([]);
      expect(await doctorSays("disk-missing", cluster.node(1))).toContain(`mount the disk of ${disk.directory}`);
      await load.goesOn("a node did not start");

      await disk.attach();
      await cluster.restart(node);
      expect(await placesOf(node)).toEqual(places);
      expect(node.log).not.toContain("a data file is damaged");
      await healthy("the disk was mounted");
    });

    it("one is added: it fills by itself, and that is no problem", async () => {
      const node = cluster.node(2);
      const { directory } = await mount();
      await node.stop();
      node.dataDirectories.push(directory);
      await cluster.restart(node);
      expect(await doctorSays("disk-move", cluster.node(1))).toContain(`to ${directory}`);
      await healthy("a disk was added");
      await expect.poll(() => replicasPerDisk(node)).toEqual([1, 1, 1]);
    });

    it("has lost no acknowledged row, and all replicas have the same files", async () => {
      await verify(cluster, load);
      console.log(`${load.acknowledgedRows} rows acknowledged, failed writes: ${JSON.stringify(load.failures)}`);
      await succeeded(nodetoolAt(cluster.node(1), "verify", "--deep"));
    });

    it("syncs the replicas of all disks", async () => {
      const target = await startTestCluster({ nodes: 1, flags: { cluster_name: "centre" } });
      onTestFinished(() => endTestCluster(target));
      const { spec, dataDirectories } = cluster.node(3);
      const flags = [
        ...["--home", spec.directory, "--data_dirs", dataDirectories.join(), "--sync_storage_groups", "root.load"],
        ...["--server_port", String(addressOf(target.nodes[0]?.sync ?? "").port), "--target_path", "root.far"],
      ];
      await succeeded(runScript("start-sync-client.sh", [...flags, "--verify"]));
      expect(await rowCounts(rpcAddresses(target), "root.far")).toEqual(await rowCounts(cluster.addresses));
    });

    it("exports the replicas of all disks, also after one has moved", async () => {
      const programs = await ExportPrograms.of(cluster);
      onTestFinished(() => programs.end());
      const node = cluster.node(3);
      // Only one node has a collector, so that every file system must supply its replica.
      programs.collector(0, "--data_dirs", node.dataDirectories.join());
      programs.tool(1);
      await expect
        .poll(() => programs.helper("create", "-t", "root.load", "-m", "2", "-d", programs.lake))
        .toMatchObject({ code: 0 });
      const exported = async () => (await columnOf(programs.lake, "root.load", "v")).length;
      const rows = (await rowCounts(cluster.addresses)).reduce((sum, count) => sum + count);
      await expect.poll(exported).toBe(rows);

      const [first, second] = node.dataDirectories as [string, string];
      for (const [group, directory] of await placesOf(node)) if (directory === first) await move(node, group, second);
      const session = await connect({ addresses: cluster.addresses });
      onTestFinished(() => session.close());
      for (const { device } of load.writers) await session.execute(`INSERT INTO ${device}(time, v) VALUES (0, 0.5)`);
      await expect.poll(exported).toBe(rows + load.writers.length);
    });

    it("restores a backup onto three file systems, none of which could take all of it", async () => {
      const store = `${cluster.directory}/store`;
      await succeeded(runScript("backup.sh", ["--to", store, "-h", cluster.node(3).rpc]));
      const sizes = (await disksOf(cluster.node(3))).disks.flatMap(({ replicas }) =>
        replicas.map(({ bytes }) => bytes),
      );
      const disks = [await mount(), await mount(), await mount()];
      // Each disk has space for the largest replica and half of another above the low water mark.
      const lowWaterBytes = Math.floor((disks[0]?.freeBytes ?? 0) - Math.max(...sizes) - Math.min(...sizes) / 2);
      const settings = { ...SETTINGS, cluster_name: "restored", disk_low_water_bytes: String(lowWaterBytes) };
      const restored = await Cluster.create({ program: "server", nodes: 1, settings });
      onTestFinished(() => restored.end());
      const node = restored.node(1);
      node.dataDirectories = disks.map(({ directory }) => directory);
      const keys = Object.entries(node.spec.flags).flatMap(([key, value]) => [`--${key}`, value]);
      const restore = (directories: readonly string[]) =>
        runScript("restore.sh", ["--from", store, "-c", `${PROJECT}/conf`, ...keys, "--data_dirs", directories.join()]);
      expect((await restore(node.dataDirectories.slice(0, 1))).err).toContain("DISK_FULL");
      await succeeded(restore(node.dataDirectories));
      for (const { directory } of disks) expect(globSync(`${directory}/groups/*`)).toHaveLength(1);
      await restored.revive();
      expect(await lossOf(restored, load)).toMatchObject({ lostRows: 0, wrongRows: 0 });
    });
  },
);
