import { readFileSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { hasCode, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  type ChangeFeed,
  CLIENT_SERVICE,
  type CopyCommand,
  type CopySettings,
  decodeMessage,
  encodeMessage,
  JsonResponse,
  OperateRequest,
  type OwnerEndpoint,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

/** Sends a command as the sync client does: it finds the node's address and owner key in its data directory. */
export async function askToCopy<T>(
  dataDirectory: string,
  command: CopyCommand,
  as: Readonly<Record<string, string>> = {},
): Promise<T> {
  const read = (name: string) => readFileSync(`${dataDirectory}/${name}`, "utf8").trim();
  const { address } = JSON.parse(read("owner-door.json")) as OwnerEndpoint;
  const connection = net.connect(addressOf(address), {
    service: CLIENT_SERVICE,
    metadata: { "ringtide-user": "root", "ringtide-password": read("owner-key"), ...as },
    maxMessageBytes: 1024 * 1024,
    connectTimeoutMs: HANG_LIMIT_MS,
  });
  try {
    const request = encodeMessage(OperateRequest, { json: JSON.stringify(command) });
    const answer = await connection.unary("Copy", request, { timeoutMs: HANG_LIMIT_MS });
    return JSON.parse(decodeMessage(JsonResponse, answer, command.do).json) as T;
  } finally {
    connection.close();
  }
}

/** The settings of the sync target named `centre`. */
export const TARGET: CopySettings = { kind: "sync", clusterName: "centre", targetPath: "root.f7" };

/** Registers a sync target. Retries until the nodes of a new cluster know that all of them support sync. */
export async function beginCopy(dataDirectory: string, name = "centre", settings = TARGET): Promise<ChangeFeed> {
  let feed: ChangeFeed | undefined;
  await eventually("the cluster knows what copies are", async () => {
    feed = await askToCopy<ChangeFeed>(dataDirectory, { do: "begin", name, settings }).catch((error: unknown) => {
      if (hasCode(error, "UNSUPPORTED")) return undefined;
      throw error;
    });
    return feed !== undefined;
  });
  return feed as ChangeFeed;
}
