import { asRingtideError, isNodeAway, type Logger, type NodeId } from "@ringtide/common";
import { decodeMessage, encodeMessage, JsonText, Nothing } from "@ringtide/proto";
import type { NodeStatus } from "../base/status.ts";
import type { Transport } from "./transport.ts";

export const STATUS_TIMEOUT_MS = 1000;

/** Requests another node's status. Returns undefined if it does not respond within 1 s. */
export async function askStatus(transport: Transport, node: NodeId, logger: Logger): Promise<NodeStatus | undefined> {
  try {
    const reply = await transport
      .statusConnection(node)
      .unary("LocalStatus", encodeMessage(Nothing, {}), { timeoutMs: STATUS_TIMEOUT_MS });
    return JSON.parse(decodeMessage(JsonText, reply, "status").json) as NodeStatus;
  } catch (error) {
    if (!isNodeAway(error))
      logger.warn("failed to get the status of a member", { node, reason: asRingtideError(error).message });
    return undefined;
  }
}
