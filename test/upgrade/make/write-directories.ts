import { writeFileSync } from "node:fs";
import { move, placesOf } from "../../support/disks.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { FLEET_QUERIES } from "../dataset/fleet.ts";
import { checkRegular, readOdd } from "../dataset/read.ts";
import { SCHEMA_QUERIES } from "../dataset/schema.ts";
import { RECEIVERS, readSiteObjects, type SiteNode, writeSiteObjects } from "../dataset/site.ts";
import { readWorksObjects, WORKS_QUERIES, writeWorksObjects } from "../dataset/works.ts";
import { writeDataset } from "../dataset/write.ts";
import { answerOf } from "../support/answers.ts";
import { merged } from "../support/merged.ts";
import { VERSIONS } from "../support/versions.ts";
import { killAll, pack, startRelease } from "./clusters.ts";
import { writeBackup } from "./write-backup.ts";

interface Kind {
  readonly name: string;
  readonly nodes: number;
  readonly withRegular: boolean;
  /** Configuration keys that differ from the defaults. */
  readonly settings: readonly string[];
  /** How the nodes are stopped: with SIGTERM, or with SIGKILL, which leaves the log as a crash would. */
  readonly end: "stop" | "kill";
}

const MIB = 1024 * 1024;
const TWO_DISKS = "data_dirs=data,disk2";

const KINDS: readonly Kind[] = [
  {
    name: "one-node",
    nodes: 1,
    withRegular: true,
    settings: [`max_raft_log_persist_data_size_per_file=${MIB}`, `raft_log_buffer_size=${MIB}`],
    end: "kill",
  },
  { name: "three-nodes", nodes: 3, withRegular: false, settings: [], end: "stop" },
  {
    name: "nanoseconds",
    nodes: 1,
    withRegular: false,
    settings: ["timestamp_precision=ns", "cluster_name=fine"],
    end: "stop",
  },
  { name: "two-disks", nodes: 1, withRegular: false, settings: [TWO_DISKS], end: "kill" },
];

/** The kind of directory that the release also backs up. */
const BACKED_UP = "three-nodes";

async function moveToSecondDisk({ addresses, directory }: LocalCluster): Promise<void> {
  const node = { number: 1, rpc: addresses[0] ?? "" };
  const second = `${directory}/node-1/disk2`;
  for (const [group, place] of await placesOf(node)) if (place !== second) await move(node, group, second);
}

/** Writes the data set with a cluster of the checkout, once per kind of directory, and packs the directories. */
export async function writeDirectories(checkout: string, temporary: string, commit: string): Promise<void> {
  const { connect, tabletFromArrays } = await import(`${checkout}/packages/client/src/index.ts`);
  for (const kind of KINDS) {
    const target = `${VERSIONS}/${commit}/${kind.name}`;
    const cluster = await startRelease(checkout, `${temporary}/${kind.name}`, kind.nodes, kind.settings);
    try {
      if (kind.settings.includes(TWO_DISKS)) await moveToSecondDisk(cluster);
      writeFileSync(`${cluster.directory}/alert-receivers.json`, JSON.stringify(RECEIVERS));
      const node = cluster.node(1) as SiteNode;
      await writeSiteObjects(node);
      const session = await connect({ addresses: cluster.addresses });
      await writeWorksObjects(node, session);
      const restart = async () => {
        await cluster.control("stop");
        await cluster.control("start");
      };
      const writing = { session, tabletFromArrays, merged: () => merged(cluster.directory), restart };
      await writeDataset(writing, kind.withRegular);
      if (kind.withRegular) await checkRegular(session);
      const answers = await readOdd(session, { consistency: "strong" });
      for (const query of [...SCHEMA_QUERIES, ...FLEET_QUERIES, ...WORKS_QUERIES])
        answers.push(await answerOf(session, query, { consistency: "strong" }));
      writeFileSync(`${target}.jsonl`, answers.map((answer) => `${JSON.stringify(answer)}\n`).join(""));
      const works = await readWorksObjects(node, session);
      const site = { writtenMs: Date.now(), objects: await readSiteObjects(node), works };
      writeFileSync(`${target}.site.json`, JSON.stringify(site));
      await session.close();
      if (kind.end === "stop") await cluster.control("stop");
      else await killAll(cluster);
      pack(cluster, `${target}.tar.br`);
      // The backup comes after packing, because it flushes the rows that should be only in the log.
      if (kind.name === BACKED_UP) {
        await cluster.control("start");
        await writeBackup(cluster, commit, kind.name);
      }
    } finally {
      await killAll(cluster);
    }
  }
}
