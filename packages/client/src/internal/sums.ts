import type { Connection } from "@ringtide/common";
import { decodeMessage, encodeMessage, type Init, SyncSums, SyncSumsRequest } from "@ringtide/proto";

/** The duration depends on the number of rows. The connection still detects a node that has disappeared. */
const NO_TIME_LIMIT_MS = 2 ** 31 - 1;

export async function* askForSums(
  connection: Connection,
  request: Init<SyncSumsRequest>,
  signal: AbortSignal,
): AsyncGenerator<SyncSums> {
  const options = { timeoutMs: NO_TIME_LIMIT_MS, signal };
  for await (const message of connection.serverStream("Sums", encodeMessage(SyncSumsRequest, request), options))
    yield decodeMessage(SyncSums, message, "daily checksums");
}
