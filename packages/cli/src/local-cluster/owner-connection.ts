import { type AskOptions, addressText, fetchStatus, parseAddress, type StatusReport } from "@ringtide/client";
import type { Address } from "@ringtide/common";
import { ownerOf } from "@ringtide/program";
import { tlsTo } from "./node-tls.ts";
import type { LocalNode } from "./state.ts";

/** Fetches the cluster status from a node. Logs in with the owner key, so it also works once passwords are set. */
export function statusOf(node: LocalNode): Promise<StatusReport> {
  return fetchStatus(parseAddress(node.rpc), accessOf(node));
}

/** Returns a function that finds the credentials and TLS settings for a node's address. */
export function accessTo(nodes: readonly LocalNode[]): (at: Address) => AskOptions {
  return (at) => {
    const node = nodes.find(({ rpc }) => rpc === addressText(at));
    return node === undefined ? {} : accessOf(node);
  };
}

function accessOf(node: LocalNode): AskOptions {
  return { tls: tlsTo(node), ...ownerOf(node.dataDirectory) };
}
