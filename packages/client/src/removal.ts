import { type Address, hasCode, isNodeAway, RingtideError, sleep } from "@ringtide/common";
import { holdingClock } from "@ringtide/common/node";
import type { NamedNode, RemovalReport } from "@ringtide/proto";
import { type AskOptions, fetchRing, operate } from "./admin.ts";

const LOOK_MS = 500;
/**
 * The cluster continues a removal on its own, so the caller gives up only after no node has responded for this long.
 */
const SILENCE_MS = 60_000;

/** A node removal that the cluster has accepted. */
export interface Removal {
  readonly report: RemovalReport;
  /** Resolves when the node has left the cluster. Calls `onLook` every 500 ms with the address of a live node. */
  readonly untilGone: (onLook: (at: Address) => Promise<void>) => Promise<void>;
}

/** Returns the connection options for the node at an address. */
export type Access = (at: Address) => AskOptions;

/**
 * Starts the removal of a node. Fails with NODE_UNKNOWN or CLUSTER_TOO_SMALL if the cluster rejects it. While a group
 * lacks its leader or needs the node, it retries for a minute, and tells `note` why.
 */
export async function beginRemoval(
  ask: Address,
  named: NamedNode,
  access: Access = () => ({}),
  note?: (text: string) => void,
): Promise<Removal> {
  const { nodes } = await fetchRing(ask, access(ask));
  const report = await order(ask, named, access, note);
  const others = nodes.filter(({ node }) => node !== report.node);
  // `ask` comes last: it may be the node that is leaving, which may never learn that its removal is complete.
  const addresses = [...others.map(({ host, clientPort }): Address => ({ host, port: clientPort })), ask];
  return { report, untilGone: (onLook) => untilGone(addresses, report.node, access, onLook) };
}

/** Sends the remove command, which is idempotent. */
async function order(
  ask: Address,
  named: NamedNode,
  access: Access,
  note: ((text: string) => void) | undefined,
): Promise<RemovalReport> {
  const untilMs = holdingClock.monotonicMs() + SILENCE_MS;
  for (let attempt = 0; ; attempt++) {
    try {
      return await operate(ask, { do: "remove", ...named }, access(ask));
    } catch (error) {
      if (!hasCode(error, "LEADERSHIP_LOST", "NO_LEADER", "NOT_LEADER") || holdingClock.monotonicMs() > untilMs)
        throw error;
      if (attempt === 0) note?.(`waiting up to ${SILENCE_MS / 1000} s for this to pass: ${error.message}`);
    }
    await sleep(holdingClock, LOOK_MS);
  }
}

async function untilGone(
  addresses: readonly Address[],
  node: number,
  access: Access,
  onLook: (at: Address) => Promise<void>,
): Promise<void> {
  let heardMs = holdingClock.monotonicMs();
  for (;;) {
    const found = await look(addresses, node, access, onLook);
    if (found === "gone") return;
    if (found !== "silence") heardMs = holdingClock.monotonicMs();
    else if (holdingClock.monotonicMs() - heardMs > SILENCE_MS)
      throw new RingtideError(
        "NET_UNREACHABLE",
        `no other node responds; the removal of node ${node} resumes automatically when a majority is up`,
      );
    await sleep(holdingClock, LOOK_MS);
  }
}

/** Checks whether the node is still a member, at the first address that responds. */
async function look(
  addresses: readonly Address[],
  node: number,
  access: Access,
  onLook: (at: Address) => Promise<void>,
): Promise<"gone" | "there" | "silence"> {
  for (const at of addresses) {
    try {
      const { nodes } = await fetchRing(at, access(at));
      if (!nodes.some((member) => member.node === node)) return "gone";
      await onLook(at);
      return "there";
    } catch (error) {
      if (!isNodeAway(error)) throw error;
    }
  }
  return "silence";
}
