import { type Session, tabletFromArrays } from "@ringtide/client";
import { RingtideError } from "@ringtide/common";
import type { Coverage } from "../coverage.ts";
import { Troubles } from "../faults/troubles.ts";
import { RECOVERY_LIMIT_MS, settle } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";

const DEVICE = "root.failover.d";

/**
 * Isolates a leader when a follower has received a deletion but not its commit, and writes to the deleted device as soon
 * as a new leader is elected. That leader is ready one round trip later, so random faults rarely hit this interval.
 */
export async function failOverInDeletion(cluster: SimCluster, session: Session, coverage: Coverage): Promise<void> {
  const wait = <T>(work: Promise<T>) => cluster.runFor(work, RECOVERY_LIMIT_MS);
  const until = (holds: () => boolean, what: string) => cluster.runUntil(holds, RECOVERY_LIMIT_MS, what);
  await wait(session.insert(rowAt(1)));
  await settle(cluster);
  const hasDevice = ({ node }: SimNode, group: number) =>
    node?.cluster.replica(group)?.storage?.schema.factsOf(DEVICE) !== undefined;
  const groups = cluster.node(0).node?.cluster.metaState.table.groups ?? [];
  const group = groups.find((one) => cluster.nodes.some((node) => hasDevice(node, one.group)))?.group;
  if (group === undefined) throw new Error(`no group has ${DEVICE}`);
  const statusOf = ({ node }: SimNode) => node?.cluster.replica(group)?.raft.status();
  const leads = (node: SimNode) => statusOf(node)?.role === "leader";
  // Only a session on the new leader's node reaches it in time.
  const sessions = new Map<SimNode, Session>();
  for (const node of cluster.nodes)
    sessions.set(node, (await wait(cluster.connect({ addresses: [clientAddress(node.name)] }))).session);

  await until(() => cluster.nodes.some(leads), "the device's group has a leader");
  const old = cluster.nodes.find(leads) as SimNode;
  const others = cluster.nodes.filter((node) => node !== old);
  const lastIndex = statusOf(old)?.lastIndex ?? 0;
  const deletion = mayFail(session.execute(`DELETE TIMESERIES ${DEVICE}.*`));
  await until(() => others.some((node) => (statusOf(node)?.lastIndex ?? 0) > lastIndex), "a follower has the deletion");
  const names = others.map(({ name }) => name);
  const heal = new Troubles(cluster).part([old.name], names);

  await until(() => others.some(leads), "the device's group has a new leader");
  const next = others.find(leads) as SimNode;
  const hadDevice = hasDevice(next, group);
  const write = mayFail((sessions.get(next) as Session).insert(rowAt(2)));
  await until(() => others.some((node) => statusOf(node)?.leaderReady === true), "the new leader is ready");
  // The entry that the follower received may have been another one, such as an expiry.
  if (hadDevice && !hasDevice(next, group)) coverage.add("leader elected before a deletion was applied");
  heal();
  await wait(Promise.all([deletion, write]));
  await settle(cluster);
}

function rowAt(time: number) {
  const columns = [{ name: "s", type: "DOUBLE", values: Float64Array.of(time) }] as const;
  return tabletFromArrays({ device: DEVICE, times: [time], columns });
}

async function mayFail(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
  }
}
