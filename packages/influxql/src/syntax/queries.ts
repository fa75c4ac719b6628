/* The grammar of SELECT and SHOW. */

import { hasCode } from "@ringtide/common";
import { offsetsOf } from "@ringtide/sql";
import type { Expression, Field, Fill, KeyChoice, MeasurementSource, Select, Show, Source, Statement } from "../ast.ts";
import { errorAt, shown } from "./errors.ts";
import { expression, pattern, segments } from "./expressions.ts";
import { refusal } from "./refusals.ts";
import { checkSize, MAX_NAMES } from "./size.ts";
import type { Parsing, Token, Tokens } from "./tokens.ts";

/** The largest LIMIT of Ringtide's SQL. Some clients write a larger one for "all". */
const MAX_COUNT = 2 ** 31 - 1;
/** Planning cannot pause, so the lists of SELECT and FROM are bounded. */
const MAX_ITEMS = 10_000;

/** `into` reads what stands between the fields and FROM. */
export function* select(tokens: Tokens, into?: () => void): Parsing<Select> {
  const first = tokens.expect("SELECT");
  const fields = yield* list(tokens, field);
  into?.();
  tokens.expect("FROM");
  const sources = yield* list(tokens, source);
  const where = yield* condition(tokens);
  const dimensions = yield* groupBy(tokens);
  const fill = fillOf(yield* option(tokens, "fill"));
  const descending = order(tokens);
  const [limit, offset] = [count(tokens, "LIMIT"), count(tokens, "OFFSET")];
  const [seriesLimit, seriesOffset] = [count(tokens, "SLIMIT"), count(tokens, "SOFFSET")];
  const zone = zoneOf(yield* option(tokens, "tz"));
  const limits = { limit, offset, seriesLimit, seriesOffset };
  const place = tokens.since(first);
  return { kind: "select", fields, sources, where, dimensions, fill, descending, ...limits, zone, place };
}

export function* explain(tokens: Tokens): Parsing<Statement> {
  const first = tokens.expect("EXPLAIN");
  const analyze = tokens.accept("ANALYZE");
  const query = yield* select(tokens);
  yield* checkSize(query);
  return { kind: "explain", analyze, select: query, place: tokens.since(first) };
}

export function* show(tokens: Tokens): Parsing<Show> {
  const first = tokens.expect("SHOW");
  const words = subject(tokens);
  const counted = COUNTED[words];
  const what = SHOWN.find((each) => each === words.toLowerCase());
  if (counted !== undefined && (what === undefined || tokens.at("EXACT", "CARDINALITY")))
    return yield* cardinality(tokens, counted, first);
  if (what === undefined) throw refusal(`SHOW ${words}`, first);
  const database = what !== "databases" && tokens.accept("ON") ? tokens.expect("identifier").text : undefined;
  const hasClauses = what !== "databases" && what !== "retention policies";
  let sources: readonly MeasurementSource[] = [];
  if (what === "measurements" && tokens.accept("WITH")) {
    tokens.expect("MEASUREMENT");
    tokens.expect("=", "=~");
    sources = [yield* measurement(tokens)];
  } else if (what !== "measurements" && hasClauses && tokens.accept("FROM")) sources = yield* list(tokens, measurement);
  const withKey = what === "tag values" ? yield* keyChoice(tokens) : undefined;
  const where = hasClauses && what !== "field keys" ? yield* condition(tokens) : undefined;
  // InfluxDB accepts ORDER BY time here, although the results have no times.
  if (hasClauses) order(tokens);
  const [limit, offset] = hasClauses ? [count(tokens, "LIMIT"), count(tokens, "OFFSET")] : [0, 0];
  const [seriesLimit, seriesOffset] =
    what === "tag keys" ? [count(tokens, "SLIMIT"), count(tokens, "SOFFSET")] : [0, 0];
  const limits = { limit, offset, seriesLimit, seriesOffset };
  return { kind: "show", what, database, sources, withKey, where, ...limits, place: tokens.since(first) };
}

/** The words that may follow SHOW, each with the words that may follow it. */
const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  CONTINUOUS: ["QUERIES"],
  DATABASES: [],
  DIAGNOSTICS: [],
  FIELD: ["KEY", "KEYS"],
  GRANTS: [],
  MEASUREMENT: [],
  MEASUREMENTS: [],
  QUERIES: [],
  RETENTION: ["POLICIES"],
  SERIES: [],
  SHARD: ["GROUPS"],
  SHARDS: [],
  STATS: [],
  SUBSCRIPTIONS: [],
  TAG: ["KEY", "KEYS", "VALUES"],
  USERS: [],
};

const SHOWN: readonly Show["what"][] = [
  "databases",
  "retention policies",
  "measurements",
  "series",
  "tag keys",
  "tag values",
  "field keys",
];

const COUNTED: Readonly<Record<string, Show["what"]>> = {
  MEASUREMENT: "measurements",
  SERIES: "series",
  "TAG KEY": "tag keys",
  "TAG VALUES": "tag values",
  "FIELD KEY": "field keys",
};

function subject(tokens: Tokens): string {
  const { kind } = tokens.expect(...Object.keys(SUBJECTS));
  const seconds = SUBJECTS[kind] ?? [];
  return seconds.length === 0 ? kind : `${kind} ${tokens.expect(...seconds).kind}`;
}

function* cardinality(tokens: Tokens, what: Show["what"], first: Token): Parsing<Show> {
  const isExact = tokens.expect("EXACT", "CARDINALITY").kind === "EXACT";
  if (isExact) tokens.expect("CARDINALITY");
  return {
    kind: "show",
    what,
    database: tokens.accept("ON") ? tokens.expect("identifier").text : undefined,
    sources: tokens.accept("FROM") ? yield* list(tokens, measurement) : [],
    withKey: what === "tag values" ? yield* keyChoice(tokens) : undefined,
    where: yield* condition(tokens),
    cardinality: { isExact, dimensions: yield* groupBy(tokens) },
    limit: count(tokens, "LIMIT"),
    offset: count(tokens, "OFFSET"),
    seriesLimit: 0,
    seriesOffset: 0,
    place: tokens.since(first),
  };
}

function* keyChoice(tokens: Tokens): Parsing<KeyChoice> {
  tokens.expect("WITH");
  tokens.expect("KEY");
  const { kind } = tokens.expect("IN", "=", "!=", "=~", "!~");
  const isNegated = kind.startsWith("!");
  if (kind.endsWith("=")) return { keys: [tokens.expect("identifier").text], isNegated };
  if (kind === "IN") {
    const keys: string[] = [];
    tokens.open();
    do {
      keys.push(tokens.expect("identifier").text);
      if (tokens.isPauseDue()) yield;
    } while (tokens.accept(","));
    tokens.close();
    return { keys, isNegated };
  }
  const keys = yield* pattern(tokens);
  if (keys === undefined) throw tokens.unexpected("regex");
  return { keys, isNegated };
}

export function* list<Item>(
  tokens: Tokens,
  item: (tokens: Tokens) => Parsing<Item>,
  most = MAX_ITEMS,
): Parsing<readonly Item[]> {
  const items: Item[] = [];
  do {
    if (items.length === most) throw errorAt(tokens.next, `the list has more than ${most} items`, "SQL_SEMANTIC");
    items.push(yield* item(tokens));
    if (tokens.isPauseDue()) yield;
  } while (tokens.accept(","));
  return items;
}

function* field(tokens: Tokens): Parsing<Field> {
  const tree = (yield* pattern(tokens)) ?? (yield* expression(tokens, "select"));
  const alias = tokens.accept("AS") ? tokens.expect("identifier").text : "";
  return { expression: tree, alias: alias || undefined };
}

function* groupBy(tokens: Tokens): Parsing<readonly Expression[]> {
  return tokens.accept("GROUP") && tokens.expect("BY") ? yield* list(tokens, dimension, MAX_NAMES) : [];
}

function* dimension(tokens: Tokens): Parsing<Expression> {
  return (yield* pattern(tokens)) ?? (yield* expression(tokens));
}

function* source(tokens: Tokens): Parsing<Source> {
  if (!tokens.at("(")) return yield* measurement(tokens);
  tokens.open();
  const inner = yield* select(tokens);
  tokens.close();
  return inner;
}

export function* measurement(tokens: Tokens): Parsing<MeasurementSource> {
  const first = tokens.next;
  const names = tokens.at("/", "regex") ? [] : [...segments(tokens, tokens.expect("identifier"))];
  const name = (names.length < 3 ? yield* pattern(tokens) : undefined) ?? names.pop() ?? "";
  const policy = names.pop() || undefined;
  const database = names.pop() || undefined;
  return { kind: "measurement", database, policy, name, place: tokens.since(first) };
}

export function* condition(tokens: Tokens): Parsing<Expression | undefined> {
  return tokens.accept("WHERE") ? yield* expression(tokens) : undefined;
}

/** Returns the argument of `fill(…)` or `tz(…)`, whose names are not keywords. */
function* option(tokens: Tokens, name: "fill" | "tz"): Parsing<Expression | undefined> {
  if (!tokens.at("identifier") || tokens.next.text.toLowerCase() !== name) return undefined;
  const call = yield* expression(tokens);
  if (call.kind !== "call") throw errorAt(call.place, `${name} must be a function call, without a space before (`);
  if (name === "fill" && call.inputs.length !== 1)
    throw errorAt(call.place, "fill requires an argument, e.g.: 0, null, none, previous, linear");
  if (call.inputs.length !== 1) throw errorAt(call.place, `${name} requires exactly one argument`);
  return call.inputs[0];
}

function fillOf(argument: Expression | undefined): Fill {
  if (argument === undefined) return "null";
  if (argument.kind === "integer" || argument.kind === "number") return argument;
  const word = argument.kind === "name" ? argument.name : "";
  if (word === "null" || word === "none" || word === "previous" || word === "linear") return word;
  throw errorAt(argument.place, "expected number argument in fill(), or null, none, previous or linear");
}

function zoneOf(argument: Expression | undefined): string | undefined {
  if (argument === undefined) return undefined;
  if (argument.kind !== "string") throw errorAt(argument.place, "expected string argument in tz()");
  const zone = argument.value || "UTC";
  try {
    offsetsOf(zone);
  } catch (error) {
    if (!hasCode(error, "CONFIG_INVALID_VALUE")) throw error;
    throw errorAt(argument.place, `unable to find time zone ${shown(zone)}: use a name such as Europe/Berlin`);
  }
  return zone;
}

/** Returns whether the order is descending. */
function order(tokens: Tokens): boolean | undefined {
  if (!tokens.accept("ORDER")) return undefined;
  tokens.expect("BY");
  const first = tokens.expect("identifier", "ASC", "DESC");
  const isNamed = first.kind === "identifier";
  const direction = isNamed && tokens.at("ASC", "DESC") ? tokens.take() : first;
  if ((isNamed && first.text !== "time") || tokens.at(","))
    throw errorAt(first, "only ORDER BY time supported at this time, with time in lower case");
  return direction.kind === "DESC";
}

function count(tokens: Tokens, keyword: string): number {
  if (!tokens.accept(keyword)) return 0;
  const token = tokens.expect("integer");
  if (token.text.startsWith("-")) throw errorAt(token, `${keyword} must be >= 0`);
  return Math.min(Number(token.text), MAX_COUNT);
}
