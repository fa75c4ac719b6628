/* SHOW QUERIES and KILL QUERY. They cover all nodes, because a load balancer may send each to another one. */

import type { ListedQuery } from "@ringtide/cluster";
import { type NodeId, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { columnFromValues, DataType } from "@ringtide/tsfile";
import type { StatementOf } from "../ast.ts";
import type { StatementContext, Table } from "../context.ts";
import { durationText } from "../show/policies.ts";

/** InfluxDB's ids are integers. The last four digits of ours are the node. */
const NODE_IDS = 10_000;

interface Running extends ListedQuery {
  readonly qid: number;
}

async function runningQueries(
  context: StatementContext,
  privilege: "MONITOR" | "MAINTAIN",
  only?: NodeId,
): Promise<Running[]> {
  const { sessions, cluster } = context.caller.node;
  await sessions.require(context.caller.principal, [{ privilege }], context.text);
  return Array.from(await cluster.queries.ask({ kills: false }, only)).flatMap(([node, answer]) => {
    if (typeof answer !== "string")
      return answer.map((query) => ({ ...query, qid: Number(query.id.split("_").at(-2)) * NODE_IDS + node }));
    if (only !== undefined) throw new RingtideError("NET_UNREACHABLE", `node ${node} does not answer: ${answer}`);
    context.warn(`node ${node} was skipped: ${answer}`);
    return [];
  });
}

export async function* showQueries(_: unknown, context: StatementContext): AsyncGenerator<Table> {
  const queries = await runningQueries(context, "MONITOR");
  const now = context.caller.node.cluster.time.nowTicks();
  const elapsedMs = ({ since }: Running): number =>
    Math.max(0, Number((now - BigInt(since)) / TICKS_PER_MS[context.precision]));
  // InfluxDB prints only whole seconds from 1 s on.
  const truncated = (ms: number): number => (ms < 1000 ? ms : ms - (ms % 1000));
  queries.sort((a, b) => elapsedMs(b) - elapsedMs(a));
  const texts = (of: (query: Running) => string) => columnFromValues(DataType.TEXT, queries.map(of));
  const qids = queries.map(({ qid }) => BigInt(qid));
  const columns = [
    columnFromValues(DataType.INT64, qids),
    texts(({ sql }) => sql),
    texts(({ database = "" }) => database),
    texts((query) => durationText(truncated(elapsedMs(query)))),
    texts(() => "running"),
  ];
  yield {
    name: undefined,
    columns: ["qid", "query", "database", "duration", "status"],
    types: ["INT64", "TEXT", "TEXT", "TEXT", "TEXT"],
    batches: [{ rows: queries.length, times: undefined, columns }],
  };
}

export async function killQuery({ id }: StatementOf<"killQuery">, context: StatementContext): Promise<void> {
  const query = (await runningQueries(context, "MAINTAIN", id % NODE_IDS)).find(({ qid }) => qid === id);
  if (query === undefined) throw new RingtideError("STATEMENT_UNKNOWN", `no such query id: ${id}`);
  await context.perform({ kind: "killQueries", id: query.id });
}
