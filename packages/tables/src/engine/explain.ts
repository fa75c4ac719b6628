/* EXPLAIN shows DuckDB's operators, and the Ringtide statements of each scan. */
import { unsupported } from "../base/errors.ts";
import { tokenize } from "../base/tokens.ts";
import type { CallGateway } from "./messages.ts";
import { type PlannedScan, SCAN_PREFIX } from "./scans.ts";

const OPTION = /^(analy[sz]e|verbose|costs|format|buffers|settings|timing|summary|wal)$/;

export interface PlanNode {
  readonly name: string;
  readonly children: readonly PlanNode[];
  readonly extra_info: { readonly Projections?: string | string[]; readonly "Join Type"?: string };
}

/** Replaces a leading EXPLAIN by spaces, which keeps the positions of errors. */
export function withoutExplain(sql: string): string {
  const [first, second, third] = /explain/i.test(sql) ? tokenize(sql) : [];
  if (first?.kind !== "word" || first.text !== "explain") return sql;
  const option = (second?.text === "(" ? third : second)?.text ?? "";
  if (OPTION.test(option)) unsupported(`the option ${option.toUpperCase()} of EXPLAIN`);
  return sql.slice(0, first.start) + " ".repeat(first.text.length) + sql.slice(first.end);
}

export function planLines(node: PlanNode, scans: readonly PlannedScan[], call: CallGateway): string[] {
  const name = node.name.toLowerCase().trim();
  const planned = name.startsWith(SCAN_PREFIX) ? scans[Number(name.slice(SCAN_PREFIX.length))] : undefined;
  if (planned) {
    const { table, reason } = planned;
    const projected = [node.extra_info.Projections ?? []].flat();
    const columns = planned.columns.flatMap((column, index) => (projected.includes(column.name) ? [index] : []));
    const statements = call({ kind: "explain", table: planned.tableNumber, scan: { ...planned.scan, columns } });
    const details = [...statements.map((text) => `  Ringtide: ${text}`), ...(reason ? [`  ${reason}`] : [])];
    return [`Scan on ${table.kind === "query" ? "ringtide()" : `${table.schema}.${table.name}`}`, ...details];
  }
  const children = node.children.map((child) => planLines(child, scans, call));
  if (name === "projection") return children.flat();
  const joinType = node.extra_info["Join Type"]?.toLowerCase();
  const title = name.replaceAll("_", " ").replace(/\b\w/g, (letter) => letter.toUpperCase());
  const indented = children.flatMap((lines) => lines.map((line, index) => (index === 0 ? "  ->  " : "      ") + line));
  return [joinType ? `${title} (${joinType})` : title, ...indented];
}
