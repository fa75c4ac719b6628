import { existsSync } from "node:fs";
import { type Disk, RingtideError } from "@ringtide/common";
import type { CollectorConfig } from "@ringtide/common/node";
import { absolutePath, isOtherDataDirectory, requireFirstDataDirectory } from "@ringtide/common/node";
import { linkAll, linksIn, type NodeDirectories } from "@ringtide/export";
import { readState } from "../local-cluster/state.ts";

export interface CollectorDirectories {
  readonly nodes: readonly Required<NodeDirectories>[];
  /** One lock per node, sorted so that one of two concurrently starting collectors gets them all. */
  readonly locks: readonly string[];
  /** Directories that are not the first of their node. The collector learns those from the node. */
  readonly skipped: readonly string[];
}

/** Resolves the data directories of the nodes, and the directories for the collector's hard links. */
export function directoriesOf({ dataDirs, collectorDatadir }: CollectorConfig, home: string): CollectorDirectories {
  const all = dataDirs.flatMap((given) => {
    const directory = absolutePath(given, home);
    if (!existsSync(directory))
      throw new RingtideError(
        "DISK_NOT_FOUND",
        `${directory} does not exist: data_dirs must list the data directories of the nodes on this machine`,
      );
    return readState(directory)?.nodes.map(({ dataDirectory }) => absolutePath(dataDirectory)) ?? [directory];
  });
  const skipped = all.filter(isOtherDataDirectory);
  const datas = Array.from(new Set(all).difference(new Set(skipped))).sort();
  if (datas.length === 0) for (const directory of skipped) requireFirstDataDirectory(directory, "data_dirs");
  const nodes = datas.map((data, i) => ({
    data,
    links: collectorDatadir === "" ? linksIn(data) : absolutePath(`${collectorDatadir}/links-${i + 1}`, home),
  }));
  return { nodes, skipped, locks: datas.map((data) => `${data}/export/lock`) };
}

/** Checks that hard links can be created, so that the collector fails at startup instead of at its first task. */
export async function requireSameDisk(disk: Disk, { data, links }: Required<NodeDirectories>): Promise<void> {
  const probe = `${data}/export/probe`;
  await disk.mkdir(probe);
  try {
    await disk.replaceFile(`${probe}/file`, new Uint8Array());
    await disk.removeDir(links);
    await linkAll(disk, probe, links);
  } finally {
    await disk.removeDir(probe);
  }
}
