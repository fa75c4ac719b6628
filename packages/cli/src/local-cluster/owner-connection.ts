import { type AskOptions, addressText, fetchStatus, parseAddress, type StatusReport } from "@ringtide/client";
import type { Address } from "@ringtide/common";
import { ownerOf } from "@ringtide/program";
import { tlsTo } from "./node-tls.ts";
import type { LocalNode } from "./state.ts";

/** What a node says of the cluster. The launcher asks as its owner, so the cluster may have passwords. */
export function statusOf(node: LocalNode): Promise<StatusReport> {
  return fetchStatus(parseAddress(node.rpc), accessOf(node));
}

/** How to ask each of these nodes. */
export function accessTo(nodes: readonly LocalNode[]): (at: Address) => AskOptions {
  return (at) => {
    const node = nodes.find(({ rpc }) => rpc === addressText(at));
    return node === undefined ? {} : accessOf(node);
  };
}

function accessOf(node: LocalNode): AskOptions {
  return { tls: tlsTo(node), ...ownerOf(node.dataDirectory) };
}
