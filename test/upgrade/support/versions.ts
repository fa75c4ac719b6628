import { globSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { LocalClusterState, NodePorts } from "@ringtide/cli";
import { sealedJson } from "@ringtide/common";
import type { Answer } from "./answers.ts";
import { unpackDirectory } from "./archive.ts";
import { type Release, releaseOf } from "./releases.ts";

export const VERSIONS = join(import.meta.dirname, "../versions");
/** Backups that earlier versions created. They are never regenerated. */
export const BACKUPS = join(import.meta.dirname, "../backups");

/** The directory of a local cluster that an earlier version has written. */
export interface ReleasedDirectory {
  readonly name: string;
  readonly release: Release;
  readonly archive: string;
  /** The results that the version itself returned. */
  readonly answers: readonly Answer[];
}

export function releasedDirectories(): ReleasedDirectory[] {
  return globSync(`${VERSIONS}/*/*.tar.br`)
    .sort()
    .map((archive) => ({
      name: `${basename(join(archive, ".."))}/${basename(archive, ".tar.br")}`,
      release: releaseOf(basename(join(archive, ".."))),
      archive,
      answers: readFileSync(archive.replace(/[.]tar[.]br$/, ".jsonl"), "utf8")
        .trimEnd()
        .split("\n")
        .map((line) => JSON.parse(line) as Answer),
    }));
}

interface Identity {
  /** Present since 0.3.0. */
  readonly checksum?: number;
  readonly formation: { readonly members: { addresses: object }[] };
}

/** The largest number of nodes in a directory. */
export const MAX_NODES = 3;

/** Unpacks a copy into a temporary directory, and changes the ports in all files that name them. Returns the path. */
export function copyOf({ archive }: Pick<ReleasedDirectory, "archive">, ports: readonly NodePorts[]): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  unpackDirectory(archive, directory);
  const state = readJson<LocalClusterState>(`${directory}/cluster.json`);
  const nodes = state.nodes.map((node, i) => {
    const { rpc, meta, data, iotdb, sync, influx, mqtt } = ports[i] as NodePorts;
    const home = `${directory}/node-${node.number}`;
    return {
      ...node,
      pid: 0,
      dataDirectory: `${home}/data`,
      logFile: `${home}/node.log`,
      rpc: `127.0.0.1:${rpc}`,
      meta: `127.0.0.1:${meta}`,
      data: `127.0.0.1:${data}`,
      ...(node.iotdb !== undefined && { iotdb: `127.0.0.1:${iotdb}` }),
      ...(node.sync !== undefined && { sync: `127.0.0.1:${sync}` }),
      ...(node.http !== undefined && { http: `127.0.0.1:${rpc + 1}` }),
      ...(node.influx !== undefined && { influx: `127.0.0.1:${influx}` }),
      ...(node.mqtt !== undefined && { mqtt: `127.0.0.1:${mqtt}` }),
    };
  });
  writeJson(`${directory}/cluster.json`, { ...state, directory, nodes });
  for (const { dataDirectory } of nodes) {
    const { checksum, ...identity } = readJson<Identity>(`${dataDirectory}/identity.json`);
    identity.formation.members.forEach((member, i) => {
      const { rpc, meta, data } = ports[i] as NodePorts;
      member.addresses = { ...member.addresses, metaPort: meta, dataPort: data, clientPort: rpc };
    });
    if (checksum === undefined) writeJson(`${dataDirectory}/identity.json`, identity);
    else writeFileSync(`${dataDirectory}/identity.json`, sealedJson(identity));
  }
  return directory;
}

const readJson = <T>(path: string): T => JSON.parse(readFileSync(path, "utf8")) as T;
const writeJson = (path: string, value: unknown): void => writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
