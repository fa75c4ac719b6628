import { isPrefixPath, PathPattern, type Random, RingtideError, randomId } from "@ringtide/common";
import { decodeMessage, encodeMessage, SyncSums, SyncSumsRequest } from "@ringtide/proto";
import type { Principal, ServingNode } from "@ringtide/session";
import { daySums } from "./day-sums.ts";

/** Who asks for sums, and where. */
interface Asked {
  readonly node: Pick<ServingNode, "cluster" | "sessions">;
  readonly principal: Principal;
  readonly random: Random;
  readonly signal: AbortSignal;
}

/** Answers a request for the sums of series and days, one by one. */
export async function* answerSums(
  bytes: Uint8Array,
  { node: { cluster, sessions }, principal, random, signal }: Asked,
): AsyncGenerator<Uint8Array> {
  const { path, targetPath } = decodeMessage(SyncSumsRequest, bytes, "a request for sums");
  const prefix = new PathPattern(path).exactPrefix.join(".");
  if (!isPrefixPath(targetPath, prefix))
    throw new RingtideError("PATH_INVALID", `${path} does not lie below ${targetPath}`);
  await sessions.require(principal, [{ privilege: "READ_TIMESERIES", path: targetPath }], `sums of ${path}`);
  const session = sessions.open({ session: randomId(random), principal, zone: "UTC" });
  let statementId = 0;
  try {
    const sums = daySums(path, {
      precision: cluster.record.precision,
      perform: (statement, sql) =>
        sessions.perform(session, statement, {
          ...{ sql, statementId: ++statementId, numbering: undefined, timeoutMs: 0, signal },
          consistency: "strong",
        }),
    });
    for await (const sum of sums) yield encodeMessage(SyncSums, sum);
  } finally {
    sessions.close(session.id);
  }
}
