/* Runs the importer's statements and inserts as the user who uploaded the file. */

import { asRingtideError, counted, Deadline, Pacer, RingtideError, retry } from "@ringtide/common";
import type { EndpointHost, Principal } from "@ringtide/session";
import { isLogicalType } from "@ringtide/tsfile";
import { shownRow } from "@ringtide/tsfile/text";
import { shapeOf } from "../../sql-route/response.ts";
import type { ClusterCall, ClusterResult, SentBlock } from "./messages.ts";

/** The importer lists the series below its devices, and the thread gets each list in one message. */
const MAX_ROWS = 200_000;
/** Like a client, an import outlasts an election or a burst of other writes. */
const RETRY_MS = 60_000;
const RETRY_DELAY_MS = 500;

export function answerCall(
  host: EndpointHost,
  principal: Principal,
  call: ClusterCall,
  signal: AbortSignal,
): Promise<ClusterResult> {
  const deadline = new Deadline(host.clock, RETRY_MS);
  return retry(
    () => ("sql" in call ? execute(host, principal, call.sql, signal) : insert(host, principal, call.blocks)),
    {
      clock: host.clock,
      firstPauseMs: RETRY_DELAY_MS,
      longestPauseMs: RETRY_DELAY_MS,
      signal,
      onFailure(error, pauseMs) {
        if (!asRingtideError(error).spec.retryable || deadline.isOver) throw error;
        return pauseMs;
      },
    },
  );
}

async function execute(
  host: EndpointHost,
  principal: Principal,
  sql: string,
  signal: AbortSignal,
): Promise<ClusterResult> {
  const { sessions } = host.serving();
  sessions.requireCurrent(principal);
  const session = sessions.requestSession({ session: 0, principal, zone: "UTC" });
  const request = { sql, statementId: 1, numbering: undefined, timeoutMs: 0, consistency: "strong", signal } as const;
  const result = await sessions.execute(session, request);
  if (result.kind !== "rows") return {};
  const shape = shapeOf(result);
  const pacer = new Pacer(host.clock);
  const rows: (readonly unknown[])[] = [];
  for await (const batch of result.rows.batches) {
    if (rows.length + batch.rows > MAX_ROWS)
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `${sql} has more than ${counted(MAX_ROWS, "row")}: choose another device, or use import-csv.sh`,
      );
    for (let row = 0; row < batch.rows; row++) rows.push(shownRow(shape, batch, row, String));
    await pacer.pace();
  }
  return { ...shape, rows };
}

async function insert(host: EndpointHost, principal: Principal, sent: readonly SentBlock[]): Promise<ClusterResult> {
  const { sessions } = host.serving();
  const sinceMs = host.calls.nowMs;
  const blocks = sent.map(({ meanings, ...block }) => ({
    ...block,
    meanings: meanings.length === 0 ? undefined : meanings.map((name) => (isLogicalType(name) ? name : undefined)),
  }));
  const bytes = sent.reduce((sum, { block }) => sum + block.length, 0);
  const { affected, expired } = await sessions.writeGate.run({ user: principal.name, protocol: "client" }, bytes, () =>
    sessions.shared.write(principal, { bytes }, ({ session, nextRequest }) =>
      sessions.insertNumbered(session, nextRequest(), { kind: "blocks", blocks }),
    ),
  );
  host.calls.inserted(sinceMs, affected);
  return { expired: expired?.rows };
}
