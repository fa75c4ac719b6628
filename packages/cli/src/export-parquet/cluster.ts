import { operate, type Session } from "@ringtide/client";
import { OwnNode } from "@ringtide/client/internal";
import { type Address, asRingtideError, hasCode, type Net, RingtideError } from "@ringtide/common";
import { askInTurn, type Credentials, createDisk, holdingClock, nodesToAsk, readTls } from "@ringtide/common/node";
import { netToNode, netWith, openSession, type SessionFlags } from "@ringtide/program";
import type { ExportsReport, NamedCommand, NodeDisks, OperatorCommandName, OperatorResponse } from "@ringtide/proto";

const KEEPALIVE_INTERVAL_MS = 5000;

/** The cluster whose rows are exported. */
export interface Cluster {
  readonly uuid: string;
  readonly nodes: readonly Address[];
  readonly credentials: Credentials | undefined;
  readonly net: Net;
  readonly ask: <Name extends OperatorCommandName>(command: NamedCommand<Name>) => Promise<OperatorResponse<Name>>;
  /** Opens a session, which the caller must close. */
  readonly connect: () => Promise<Session>;
}

export async function logIn(flags: SessionFlags, credentials: Credentials | undefined): Promise<Cluster> {
  const [nodes, tls] = [nodesToAsk(flags), readTls(flags)];
  const connect = () => openSession(flags, credentials, tls);
  const session = await connect();
  const uuid = session.cluster.clusterUuid;
  await session.close();
  const net = netWith(tls, KEEPALIVE_INTERVAL_MS);
  const ask = <Name extends OperatorCommandName>(command: NamedCommand<Name>): Promise<OperatorResponse<Name>> =>
    askInTurn(
      nodes,
      () => undefined,
      (node) => operate(node, command, { net, ...credentials }),
    );
  return { uuid, nodes, credentials, net, ask, connect };
}

/**
 * Returns the data directories of the cluster's nodes on this machine. Throws if a group has a replica neither in one of
 * them nor at a running collector.
 */
export async function localDirectories(cluster: Cluster, { collectors }: ExportsReport): Promise<readonly string[]> {
  const { nodes } = await cluster.ask({ do: "disks" });
  const readable = new Set(collectors.flatMap((collector) => collector.nodes));
  const [directories, reasons]: [string[], string[]] = [[], []];
  for (const { node, disks } of nodes) {
    const directory = disks[0]?.directory;
    const reason = directory === undefined ? "it is down" : await whyUnreadable(directory, node, cluster.uuid);
    if (reason !== undefined) reasons.push(`node ${node}: ${reason}`);
    else if (directory !== undefined) {
      directories.push(directory);
      readable.add(node);
    }
  }
  const groupsOf = (some: readonly NodeDisks[]) =>
    new Set(some.flatMap(({ disks }) => disks.flatMap(({ replicas }) => replicas.map(({ group }) => group))));
  const missing = groupsOf(nodes).difference(groupsOf(nodes.filter(({ node }) => readable.has(node))));
  if (missing.size === 0) return directories;
  const advice =
    directories.length === 0
      ? "Run the command on a machine of the cluster, as the user that runs the node"
      : "Run start-data-collector.sh on a machine that has them";
  const problem = `cannot read the files of ${Array.from(missing).join(", ")} (${reasons.join("; ")})`;
  throw new RingtideError("EXPORT_REFUSED", `${problem}. ${advice}`);
}

/** Asks the node that runs in a local directory who it is, because other machines use the same paths. */
async function whyUnreadable(directory: string, node: number, uuid: string): Promise<string | undefined> {
  const own = new OwnNode(directory, { disk: createDisk(), clock: holdingClock, netToNode });
  const elsewhere = `its directory ${directory} is not on this machine`;
  try {
    const source = await own.greet();
    return source.clusterUuid === uuid && source.node === node ? undefined : elsewhere;
  } catch (error) {
    return hasCode(error, "NET_UNREACHABLE") ? elsewhere : asRingtideError(error).message;
  } finally {
    own.close();
  }
}
