import { type AskOptions, beginRemoval, fetchStatus } from "@ringtide/client";
import type { Address } from "@ringtide/common";

interface NodeToRemove {
  /** The node to contact, which may be the one being removed. */
  readonly ask: Address;
  /** The node to remove. */
  readonly host: string;
  readonly metaPort: number;
  /** Returns the credentials and TLS settings for a node. */
  readonly access: (at: Address) => AskOptions;
  /** Receives a progress message whenever the remaining work changes. */
  readonly note: (text: string) => void;
}

/** Removes a node from its cluster, and waits until it is no longer a member. */
export async function removeNode({ ask, host, metaPort, access, note }: NodeToRemove): Promise<void> {
  const { report, untilGone } = await beginRemoval(ask, { host, metaPort }, access, note);
  if (report.warning !== undefined) note(`warning: ${report.warning}`);
  if (report.isPaused) note(`moves are paused: node ${report.node} will leave after nodetool moves --resume`);
  let last = "";
  await untilGone(async (at) => {
    const { groups } = await fetchStatus(at, access(at));
    const left = groups.filter(({ replicas }) => replicas.some(({ node }) => node === report.node)).length;
    const text = `node ${report.node} is leaving; replicas left on it: ${left}`;
    if (text !== last) note(text);
    last = text;
  });
}
