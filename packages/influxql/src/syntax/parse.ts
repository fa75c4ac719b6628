import { hasCode, RingtideError } from "@ringtide/common";
import type { Statement } from "../ast.ts";
import { RULES } from "./administration.ts";
import { withPosition } from "./errors.ts";
import { selectOrInto } from "./into.ts";
import { explain, show } from "./queries.ts";
import { NO_FLUX, refusal } from "./refusals.ts";
import { checkSize } from "./size.ts";
import { MAX_LENGTH, type Parameters, type Parsing, Tokens } from "./tokens.ts";

const FIRST_WORDS = "SELECT DELETE SHOW CREATE DROP EXPLAIN GRANT REVOKE ALTER SET KILL".split(" ");
const ADMINISTRATIVE_SHOWS = ["CONTINUOUS", "GRANTS", "QUERIES", "USERS"];

/** The keywords that complete the name of a statement that writes or administers. */
const NEXT_WORDS: Readonly<Record<string, readonly string[]>> = {
  CREATE: ["CONTINUOUS", "DATABASE", "USER", "RETENTION", "SUBSCRIPTION"],
  DROP: ["CONTINUOUS", "DATABASE", "MEASUREMENT", "RETENTION", "SERIES", "SHARD", "SUBSCRIPTION", "USER"],
  ALTER: ["RETENTION"],
  SET: ["PASSWORD"],
  KILL: ["QUERY"],
  SHOW: ADMINISTRATIVE_SHOWS,
  "SHOW CONTINUOUS": ["QUERIES"],
  CONTINUOUS: ["QUERY"],
  RETENTION: ["POLICY"],
};

const FLUX = /^(?:from\s*\(|buckets\s*\(|import\s+")|\|>/;

/**
 * Parses the statements of a request. Throws with InfluxDB's form of message if one is invalid. A refused statement is
 * the last one: nothing after it would run, and its unread rest may have a password.
 */
export function* parseQuery(text: string, parameters: Parameters = new Map()): Parsing<readonly Statement[]> {
  try {
    if (text.length > MAX_LENGTH)
      throw new RingtideError("SQL_SYNTAX", `the query has ${text.length} characters, but the limit is ${MAX_LENGTH}`);
    return yield* statements(new Tokens(text, parameters));
  } catch (error) {
    if (!hasCode(error, "SQL_SYNTAX", "SQL_SEMANTIC")) throw error;
    if (FLUX.test(text.trimStart()) && !/^\s*(?:select|show)\b/i.test(text))
      throw new RingtideError("UNSUPPORTED", NO_FLUX);
    throw new RingtideError(error.code, `error parsing query: ${withPosition(error, text)}`);
  }
}

function* statements(tokens: Tokens): Parsing<readonly Statement[]> {
  const all: Statement[] = [];
  while (!tokens.at("EOF")) {
    if (tokens.isPauseDue()) yield;
    if (tokens.accept(";")) continue;
    try {
      all.push(yield* statement(tokens));
    } catch (error) {
      if (!hasCode(error, "UNSUPPORTED")) throw error;
      const place = { offset: Number(error.details["offset"]), length: 0 };
      return [...all, { kind: "refused", message: error.message, place }];
    }
    if (!tokens.at(";", "EOF")) throw tokens.unexpected(";");
    yield;
  }
  return all;
}

function* statement(tokens: Tokens): Parsing<Statement> {
  if (tokens.at("SELECT")) return yield* selectOrInto(tokens);
  if (tokens.at("EXPLAIN")) return yield* explain(tokens);
  if (tokens.at("SHOW") && !ADMINISTRATIVE_SHOWS.includes(tokens.peek().kind)) {
    const query = yield* show(tokens);
    yield* checkSize(query);
    return query;
  }
  const first = tokens.next;
  const words: string[] = [];
  // The last keyword is not taken, because that would scan the token after it.
  for (let expected: readonly string[] | undefined = FIRST_WORDS; expected !== undefined; ) {
    if (words.length > 0) tokens.take();
    if (!tokens.at(...expected)) throw tokens.unexpected(expected.join(", "));
    words.push(tokens.next.kind);
    expected = NEXT_WORDS[words.join(" ")] ?? NEXT_WORDS[tokens.next.kind];
  }
  const name = words.join(" ");
  const rule = RULES[name];
  if (rule === undefined) throw refusal(name, first);
  tokens.take();
  const parsing = rule(tokens);
  const parsed = "kind" in parsing ? parsing : yield* parsing;
  return { ...parsed, place: tokens.since(first) };
}
