/* The statements behind the tree and its search. Paths are spelled as results show them, until `sqlPath`. */

import { querySql, type Row, sqlText, streamSql } from "../../api/sql.ts";
import { compareNames } from "../../ui/format.ts";

/** A level first shows this many children. A subtree with at most this many series is read at once, and opens whole. */
export const PAGE = 100;
const MAX_RESULTS = 200;
export const MAX_TAGS = 1000;
/** The node lists `d10` before `d2`, so a level reads this many children to find those that come first. */
const MAX_SORTED = 10_000;

/** Without a majority, the tree still lists what the remaining replicas have. */
const parameters = { consistency: "mid" };

export interface Series {
  readonly path: string;
  readonly type: string;
  readonly alias: string | undefined;
  readonly tags: Readonly<Record<string, string>>;
  readonly unit: string | undefined;
}

export interface Child {
  readonly path: string;
  readonly series: Series | undefined;
  readonly isParent: boolean;
  /** All series below it, if they are already known. */
  readonly below?: readonly Series[];
}

export interface Listing<Item> {
  readonly items: readonly Item[];
  readonly hasMore: boolean;
  readonly notes?: readonly string[];
}

export interface Filter {
  readonly text: string;
  readonly tags: readonly (readonly [key: string, value: string])[];
}

const NODES = /(?:"[^"]*"|[^."])+/g;

export function nodesOf(path: string): string[] {
  return path.match(NODES) ?? [];
}

/** Without backquotes, the meaning of `--`, `&&` and spaces beyond ASCII would depend on the text after the path. */
export function sqlPath(path: string): string {
  return path.replaceAll(NODES, (node) => (/^(?!").*(--|&&|\s)/s.test(node) ? `\`${node}\`` : node));
}

function seriesOf([path, alias, , type, , , tags, attributes]: Row): Series {
  const [own = {}, other = {}] = [tags, attributes].map((json) => JSON.parse(String(json ?? "{}")) as Series["tags"]);
  const unit = own["unit"] ?? other["unit"];
  return { path: String(path), type: String(type), alias: alias?.toString(), tags: own, unit };
}

async function list(sql: string, limit: number, signal: AbortSignal): Promise<Listing<Row>> {
  // The line break ends a comment in a typed pattern.
  const { rows, notes } = await querySql(`${sql}\nLIMIT ${limit + 1}`, { signal, parameters });
  return { items: rows.slice(0, limit), hasMore: rows.length > limit, notes };
}

export async function count(what: string, signal: AbortSignal): Promise<number> {
  return Number((await querySql(`COUNT ${what}`, { signal, parameters })).rows[0]?.[0]);
}

export async function names(what: string, signal: AbortSignal, limit = MAX_TAGS): Promise<Listing<string>> {
  const listed = await list(`SHOW ${what}`, limit, signal);
  return { ...listed, items: listed.items.map(([name]) => String(name)).sort(compareNames) };
}

function inOrder<Item extends { readonly path: string }>(listing: Listing<Item>): Listing<Item> {
  return { ...listing, items: listing.items.toSorted((a, b) => compareNames(a.path, b.path)) };
}

/** Builds a level from all series below its parent. */
export function childrenAmong(parent: string, all: readonly Series[]): Listing<Child> {
  const depth = nodesOf(parent).length;
  // SHOW also lists the parent itself, and a series whose alias has the parent's name.
  const below = all.filter(({ path }) => path.startsWith(`${parent}.`));
  const groups = Map.groupBy(below, (series) => `${parent}.${nodesOf(series.path)[depth]}`);
  const items = Array.from(groups, ([path, own]) => {
    const series = own.find((one) => one.path === path);
    return { path, series, isParent: own.some((one) => one !== series), below: own };
  });
  return inOrder({ items, hasMore: false });
}

export async function childrenOf(parent: string, limit: number, signal: AbortSignal): Promise<Listing<Child>> {
  const spelled = sqlPath(parent);
  const all = await list(`SHOW TIMESERIES ${spelled}`, PAGE, signal);
  if (!all.hasMore) return { ...childrenAmong(parent, all.items.map(seriesOf)), notes: all.notes ?? [] };
  const [paths, own] = await Promise.all([
    names(`CHILD PATHS ${spelled}`, signal, MAX_SORTED),
    list(`SHOW CHILD TIMESERIES ${spelled}`, MAX_SORTED, signal),
  ]);
  const series = new Map(own.items.map(seriesOf).map((one) => [one.path, one]));
  const parents = series.size === 0 ? undefined : await withSeveralSeries(parent, MAX_SORTED, signal);
  const items = paths.items.slice(0, limit).map((path) => {
    return { path, series: series.get(path), isParent: !series.has(path) || parents?.has(path) === true };
  });
  return { ...paths, items, hasMore: paths.items.length > limit };
}

/** Returns the children of `parent` that are or contain the given series, as far as these exist. */
export async function childrenLeadingTo(
  parent: string,
  paths: readonly string[],
  signal: AbortSignal,
): Promise<Child[]> {
  const found: Series[] = [];
  // A second row shows that a series is also a parent.
  for (const path of paths)
    found.push(...(await list(`SHOW TIMESERIES ${sqlPath(path)}`, 2, signal)).items.map(seriesOf));
  return childrenAmong(parent, found).items.map(({ path, series, isParent }) => ({ path, series, isParent }));
}

/** Finds the series that are also parents, among at least the first `limit` children. */
async function withSeveralSeries(parent: string, limit: number, signal: AbortSignal): Promise<ReadonlySet<string>> {
  const sql = `COUNT TIMESERIES ${sqlPath(parent)} GROUP BY LEVEL = ${nodesOf(parent).length}`;
  const found = new Set<string>();
  let left = limit;
  for await (const { rows } of streamSql(sql, { signal, parameters })) {
    for (const [path, series] of rows) if (Number(series) > 1) found.add(String(path));
    left -= rows.length;
    if (left <= 0) break;
  }
  return found;
}

const PATTERN = /^root(?:\.(?:\*\*|(?:[\w\-:@#$%&+/\u0080-\uffff]|\*(?!\*))+|(?:"[^"]*")+|(?:`[^`]*`)+))*\.?$/;

interface Search {
  readonly words: readonly string[];
  /** The part of SHOW or COUNT that applies the filter. */
  readonly subject: string;
  /** The typed pattern, if it is not valid. */
  readonly invalid: string | undefined;
}

export function searchOf({ text, tags }: Filter): Search {
  const [first = ""] = /^root\.(?:"[^"]*"|\S)*/.exec(text.trim()) ?? [];
  const pattern = first.includes("*") ? first : "";
  const words = text.trim().slice(pattern.length).match(/\S+/g) ?? [];
  const terms = [...words.map(sqlText), ...tags.map((tag) => tag.map(sqlText).join(" = "))];
  const where = terms.length === 0 ? "" : `\nWHERE TIMESERIES CONTAINS ALL (${terms.join(", ")})`;
  const invalid = pattern === "" || PATTERN.test(pattern) ? undefined : pattern;
  return { words, subject: `TIMESERIES ${sqlPath(pattern.replace(/\.$/, ""))}${where}`, invalid };
}

export async function matchesOf(subject: string, signal: AbortSignal): Promise<Listing<Series>> {
  const listed = await list(`SHOW ${subject}`, MAX_RESULTS, signal);
  return inOrder({ ...listed, items: listed.items.map(seriesOf) });
}
