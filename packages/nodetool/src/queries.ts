import { operate, type QueriesReport } from "@ringtide/client";
import { bytesText, counted, durationText, msText, printable } from "@ringtide/common";
import type { Command } from "./command.ts";
import { wrapped } from "./text.ts";

export const queries: Command = {
  usage: "queries",
  describe: "list the running queries of all nodes with user and memory, and the most recent slow ones",
  options: { slow: { type: "number", default: 10, describe: "the number of slow queries to list, from 0 to 1000" } },
  run: async ({ address, access, args }) => {
    const slow = Number(args["slow"]);
    const report = await operate(address, { do: "queries", slow }, access);
    return { json: report, text: queriesText(report, slow > 0) };
  },
};

function queriesText({ running, slow, slowQueryMs, notes }: QueriesReport, listsSlow: boolean): string {
  const slowHeading =
    slow.length === 0
      ? `no query has taken ${msText(slowQueryMs)} (slow_query_ms) or longer`
      : "slow queries, newest first:";
  return [
    running.length === 0 ? "no query is running" : "running queries (KILL QUERY 'id' ends one):",
    ...running.flatMap((query) => linesOf(query.id, query, query.bytes === undefined ? [] : [bytesText(query.bytes)])),
    ...(listsSlow ? [slowHeading] : []),
    ...slow.flatMap((query) =>
      linesOf(`${durationText(query.endedAgoMs)} ago`, query, [query.error ?? counted(query.rows, "row")]),
    ),
    ...notes.map((note) => wrapped(`note: ${note}`, "")),
  ].join("\n");
}

function linesOf(
  title: string,
  query: QueriesReport["running" | "slow"][number],
  figures: readonly string[],
): string[] {
  const { node, sql, elapsedMs, user, port, from } = query;
  const elapsed = elapsedMs < 10_000 ? msText(elapsedMs) : durationText(elapsedMs);
  const client = user === undefined ? [] : [`user ${user} from ${from}${port === undefined ? "" : ` (${port})`}`];
  return [
    printable(`  ${title}: ${[elapsed, ...figures, `node ${node}`, ...client].join(", ")}`),
    wrapped(sql.replaceAll(/\s+/g, " "), "    "),
  ];
}
