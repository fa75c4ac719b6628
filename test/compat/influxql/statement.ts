import type { Request } from "./servers.ts";

/** A SELECT in parts, so that a statement with a difference can be shortened. */
export interface Select {
  readonly items: readonly string[];
  readonly from: string | Select;
  /** Conditions other than the time range. */
  readonly conditions: readonly string[];
  readonly range: readonly string[];
  readonly window: string | undefined;
  readonly tags: readonly string[];
  /** Whether the result would depend on the order of equal times without `tags`. */
  readonly needsTags: boolean;
  /** From `fill` to `tz`, in the order of the grammar. */
  readonly clauses: readonly string[];
}

export interface Statement extends Request {
  readonly select?: Select;
}

export function textOf({ items, from, conditions, range, window, tags, clauses }: Select): string {
  const where = [...conditions, ...range].join(" AND ");
  const groups = [...(window === undefined ? [] : [window]), ...tags].join(", ");
  const source = typeof from === "string" ? from : `(${textOf(from)})`;
  return [
    `SELECT ${items.join(", ")} FROM ${source}`,
    where && `WHERE ${where}`,
    groups && `GROUP BY ${groups}`,
    ...clauses,
  ]
    .filter((part) => part !== "")
    .join(" ");
}

function* simplerSelects(select: Select, isInner: boolean): Generator<Select> {
  const lists = [
    "clauses",
    "conditions",
    // An outer statement depends on the columns and the tags of its subquery.
    ...(isInner || select.items.length === 1 ? [] : (["items"] as const)),
    ...(isInner || select.needsTags ? [] : (["tags"] as const)),
  ] as const;
  for (const list of lists)
    for (const index of select[list].keys()) yield { ...select, [list]: select[list].toSpliced(index, 1) };
  if (typeof select.from !== "string") for (const from of simplerSelects(select.from, true)) yield { ...select, from };
}

/** Returns the statements that lack one part of this one. */
export function* simpler(statement: Statement): Generator<Statement> {
  const { select, parameters } = statement;
  if (JSON.stringify(parameters) !== '{"epoch":"ms"}') yield { ...statement, parameters: { epoch: "ms" } };
  if (select === undefined) return;
  for (const each of simplerSelects(select, false)) yield { text: textOf(each), parameters, select: each };
}

const FEATURES: Readonly<Record<string, RegExp>> = {
  subquery: /FROM \(/i,
  windows: /\btime\(/i,
  wildcard: /(?:SELECT |, |\()[*/]/i,
  "several sources": /FROM (?:[\w.]*\/|[^ (]+, )/i,
  DESC: /\bDESC\b/i,
  LIMIT: /\b(?:LIMIT|OFFSET)\b/i,
  SLIMIT: /\bS(?:LIMIT|OFFSET)\b/i,
  tz: /\btz\(/i,
};

const FUNCTIONS =
  /\b(?:derivative|difference|moving_average|cumulative_sum|elapsed|integral|distinct|top|bottom|percentile|mode|median|stddev|spread)\b|fill\((?:[a-z]+)?/g;

/** Returns a heading under which similar statements are reported together. */
export function featuresOf({ text }: Statement): string {
  const show = /^SHOW (?:TAG |FIELD |RETENTION )?\w+/i.exec(text);
  if (show !== null) return show[0].toUpperCase();
  const functions = text.toLowerCase().replaceAll("non_negative_", "").match(FUNCTIONS) ?? [];
  const clauses = Object.keys(FEATURES).filter((name) => FEATURES[name]?.test(text));
  const names = functions.map((name) => (name === "fill(" ? "fill(number)" : name.replace(/\(.*/, "$&)")));
  return [...clauses, ...new Set(names.sort())].join(", ") || "plain";
}
