import { counted } from "@ringtide/common";
import type { QueriesReport } from "@ringtide/proto";
import { MAX_SLOW_QUERIES } from "@ringtide/proto/commands";
import { MAX_REPORTED_QUERIES } from "@ringtide/session";
import type { Serving } from "../readiness.ts";

type Running = QueriesReport["running"][number];

const DEFAULT_SLOW = 100;

/** Lists the running and the most recent slow queries of all nodes. The caller checks the privilege MONITOR. */
export async function queriesReport(
  { cluster, sessions }: Serving,
  maxSlow: number = DEFAULT_SLOW,
): Promise<QueriesReport> {
  const answers = await cluster.queries.report(maxSlow);
  const reports = Array.from(answers.values()).filter((answer) => typeof answer !== "string");
  const onReplicas = new Map<string, number>();
  for (const [node, query, bytes] of reports.flatMap(({ fragments }) => fragments))
    onReplicas.set(`${node} ${query}`, (onReplicas.get(`${node} ${query}`) ?? 0) + Math.ceil(bytes));

  const notes: string[] = [];
  const running = Array.from(answers).flatMap(([node, answer]): readonly Running[] => {
    if (typeof answer === "string") {
      notes.push(`the queries of node ${node} are not listed: ${answer}`);
      return [];
    }
    return answer.running.map(({ number, ...query }) => ({
      ...query,
      bytes: query.bytes + (onReplicas.get(`${node} ${number}`) ?? 0),
    }));
  });

  const runningCount = reports.reduce(
    (sum, report) => sum + report.runningCount - report.running.length,
    running.length,
  );
  if (runningCount > MAX_REPORTED_QUERIES)
    notes.push(
      `${counted(runningCount, "statement")} are running or waiting; the ${MAX_REPORTED_QUERIES} with the most memory are listed`,
    );
  const slowCount = reports.reduce((sum, report) => sum + report.slowCount, 0);
  if (slowCount > maxSlow && maxSlow > 0)
    notes.push(
      `the newest ${maxSlow} of ${slowCount} slow queries are listed; nodetool queries --slow N lists up to ${MAX_SLOW_QUERIES}`,
    );
  return {
    running: running
      .sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0) || b.elapsedMs - a.elapsedMs)
      .slice(0, MAX_REPORTED_QUERIES)
      .sort((a, b) => b.elapsedMs - a.elapsedMs),
    slow: reports
      .flatMap(({ slow }) => slow)
      .sort((a, b) => a.endedAgoMs - b.endedAgoMs)
      .slice(0, maxSlow),
    slowQueryMs: sessions.slowQueryMs,
    notes,
  };
}
