/*
 * Builds the command lines in the advice of `doctor`. In the npm package, the bundler replaces the script names with
 * subcommands of `ringtide`, so each must appear here in one piece.
 */

import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import type { NodeRecord } from "@ringtide/cluster";
import type { Config, NodeId } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";

/** What a command needs to reach this cluster. */
export interface Installation {
  /** The node that commands connect to. */
  readonly self: NodeId;
  /** The CA file, if the nodes require TLS. */
  readonly tlsAuthorities?: string | undefined;
  readonly local?: LocalCluster | undefined;
}

/** The part of cluster.json, the state of local-cluster.sh, that is needed here. */
interface LocalCluster {
  readonly directory: string;
  readonly nodes: readonly { readonly number: number; readonly meta: string }[];
}

export interface CommandFacts {
  readonly nodes: readonly NodeRecord[];
  readonly isOpen?: boolean;
  readonly installation?: Installation;
}

/** The tools connect to this address by default. */
const DEFAULT = { host: "127.0.0.1", clientPort: 55560 };

export async function installationOf(self: NodeId, { tls, tlsAuthorities, dataDirs }: Config): Promise<Installation> {
  const local = await localClusterOf(dataDirs[0] ?? "");
  return { self, tlsAuthorities: tls === "required" ? resolve(tlsAuthorities) : undefined, local };
}

async function localClusterOf(dataDirectory: string): Promise<LocalCluster | undefined> {
  const [, directory] = /^(.+)\/node-\d+\/data$/.exec(dataDirectory) ?? [];
  if (directory === undefined) return undefined;
  try {
    const { nodes } = JSON.parse(await readFile(`${directory}/cluster.json`, "utf8")) as LocalCluster;
    return { directory, nodes: nodes.map(({ number, meta }) => ({ number, meta })) };
  } catch {
    // The directory only looks like that of a local cluster.
    return undefined;
  }
}

function recordOf({ nodes }: CommandFacts, node: NodeId | undefined): NodeRecord | undefined {
  return nodes.find(({ id }) => id === node);
}

function connectionFlags(facts: CommandFacts, node = facts.installation?.self): readonly string[] {
  const { host, clientPort } = recordOf(facts, node)?.addresses ?? DEFAULT;
  const authorities = facts.installation?.tlsAuthorities;
  return [
    ...(host === DEFAULT.host ? [] : ["-h", shellQuoted(host)]),
    ...(host === DEFAULT.host && clientPort === DEFAULT.clientPort ? [] : ["-p", String(clientPort)]),
    ...(authorities === undefined ? [] : ["--tls-ca", shellQuoted(authorities)]),
    // The tool prompts for the password.
    ...(facts.isOpen === false ? ["-u", "root"] : []),
  ];
}

/** `node` is for a command that applies to the node that it connects to. */
export function nodetool(facts: CommandFacts, command: string, node?: NodeId): string {
  return ["sbin/nodetool.sh", ...connectionFlags(facts, node), command].join(" ");
}

export function exportTool(facts: CommandFacts, command: string): string {
  return ["sbin/synctool-helper.sh", ...connectionFlags(facts), command].join(" ");
}

/** A command for the shell of a node's machine. */
export function onHost(facts: CommandFacts, node: NodeId, command: string, remark = ""): string {
  return `${command}  # on ${recordOf(facts, node)?.addresses.host ?? `the machine of node ${node}`}${remark}`;
}

export function startCommand(facts: CommandFacts, node: NodeId): string {
  const { host, metaPort } = recordOf(facts, node)?.addresses ?? {};
  const { directory = "", nodes = [] } = facts.installation?.local ?? {};
  const local = nodes.find(({ meta }) => meta === `${host}:${metaPort}`);
  return local === undefined
    ? onHost(facts, node, "sbin/start-node.sh", `, with the directory and flags of node ${node}`)
    : `sbin/local-cluster.sh restart ${local.number} --dir ${shellQuoted(directory)}`;
}
