import { isPrefixPath, PathPattern, type Random, RingtideError, randomId } from "@ringtide/common";
import { decodeMessage, encodeMessage, SyncSums, SyncSumsRequest } from "@ringtide/proto";
import type { Principal, ServingNode } from "@ringtide/session";
import { daySums } from "./day-sums.ts";

interface Asked {
  readonly node: Pick<ServingNode, "cluster" | "sessions">;
  readonly principal: Principal;
  readonly random: Random;
  readonly signal: AbortSignal;
}

/** Streams the daily aggregates of each series below the requested path. */
export async function* answerSums(
  bytes: Uint8Array,
  { node: { cluster, sessions }, principal, random, signal }: Asked,
): AsyncGenerator<Uint8Array> {
  const { path, targetPath } = decodeMessage(SyncSumsRequest, bytes, "sums request");
  const prefix = new PathPattern(path).exactPrefix.join(".");
  if (!isPrefixPath(targetPath, prefix)) throw new RingtideError("PATH_INVALID", `${path} is not below ${targetPath}`);
  // Do not reword `sums of`: audit log filters may select by it.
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
          hasChosenPolicies: true,
        }),
    });
    for await (const sum of sums) yield encodeMessage(SyncSums, sum);
  } finally {
    sessions.close(session.id);
  }
}
