import type { ClusterApi, ListedQuery } from "@ringtide/cluster";
import { type NodeId, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { plainNote, type ResultSet, valuesOfListed } from "@ringtide/query";
import type { Statement } from "@ringtide/sql";
import { columnFromValues, DataType, eraOf, type Value } from "@ringtide/tsfile";
import { showRows } from "../show-rows.ts";
import { nodeOfQuery } from "./running-queries.ts";

type QueriesAsked = Partial<Extract<Statement, { kind: "showAllQueries" }>>;

interface Listed extends ListedQuery {
  readonly node: NodeId;
}

async function ask(cluster: ClusterApi, question: Parameters<ClusterApi["queries"]["ask"]>[0]) {
  // Only the query's own node is asked, so that a silent node does not delay KILL QUERY.
  const only = question.id === undefined ? undefined : nodeOfQuery(question.id);
  const answers = Array.from(await cluster.queries.ask(question, only));
  const queries = answers.flatMap(([node, some]) =>
    typeof some === "string" ? [] : some.map((query): Listed => ({ ...query, node })),
  );
  const notes = answers.flatMap(([node, why]) => (typeof why === "string" ? [`node ${node} was skipped: ${why}`] : []));
  return { queries, notes };
}

/** Implements KILL QUERY 'id' and KILL ALL QUERIES across nodes. IoTDB clients look for the words "No such query". */
export async function killQueries(cluster: ClusterApi, id: string | undefined) {
  const { queries, notes } = await ask(cluster, { kills: true, ...(id !== undefined && { id }) });
  if (id !== undefined && queries.length === 0)
    throw new RingtideError(
      "STATEMENT_UNKNOWN",
      ["No such query: SHOW QUERIES lists the running ones", ...notes].join("; "),
    );
  return { affected: queries.length, notes: notes.map(plainNote) };
}

/** Implements SHOW QUERIES: the queries of all nodes, oldest first. */
export async function showAllQueries(cluster: ClusterApi, asked: QueriesAsked, now: bigint): Promise<ResultSet> {
  const { queries, notes } = await ask(cluster, { kills: false });
  const ticksPerSecond = Number(TICKS_PER_MS[cluster.record.precision]) * 1000;
  const tableOf = (some: readonly Listed[]) => {
    const base = eraOf(now);
    const seconds = some.map(({ since }) => Math.fround(Math.max(0, Number(now - BigInt(since))) / ticksPerSecond));
    return {
      times: { base, offsets: Float64Array.from(some, ({ since }) => Number(BigInt(since) - base)) },
      columns: [
        ["QueryId", DataType.TEXT, some.map(({ id }) => id)],
        ["DataNodeId", DataType.INT32, some.map(({ node }) => node)],
        ["ElapsedTime", DataType.FLOAT, seconds],
        ["Statement", DataType.TEXT, some.map(({ sql }) => sql)],
      ],
    } as const;
  };
  const all = queries.toSorted((a, b) => compare(BigInt(a.since), BigInt(b.since)));
  const { times, columns } = tableOf(all);
  const batch = { rows: all.length, times, columns: columns.map(([, type, values]) => columnFromValues(type, values)) };
  const rows = chosenRows({ names: columns.map(([name]) => name), batch }, asked, now);
  const chosen = tableOf(rows.flatMap((row) => all[row] ?? []));
  return { ...showRows(chosen.times, ...chosen.columns), notes: notes.map(plainNote) };
}

/** Returns the indexes of the rows that remain after WHERE, ORDER BY, OFFSET and LIMIT. */
function chosenRows(listed: Parameters<typeof valuesOfListed>[1], asked: QueriesAsked, now: bigint): readonly number[] {
  const { where, orderBy = [], offset = 0, limit = Number.POSITIVE_INFINITY } = asked;
  const passing = where && valuesOfListed(where, listed, now);
  if (passing?.isCondition === false)
    throw new RingtideError("SQL_SEMANTIC", "a condition must be true or false, such as ElapsedTime > 5");
  const keys = orderBy.map(({ expression, descending }) => ({
    values: valuesOfListed(expression, listed, now).values,
    sign: descending ? -1 : 1,
  }));
  return Array.from({ length: listed.batch.rows }, (_, row) => row)
    .filter((row) => passing === undefined || passing.values[row] === true)
    .sort((a, b) => keys.reduce((order, { values, sign }) => order || sign * compare(values[a], values[b]), 0))
    .slice(offset, offset + limit);
}

function compare(a: Value | undefined, b: Value | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
  return a < b ? -1 : a > b ? 1 : 0;
}
