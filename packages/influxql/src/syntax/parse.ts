import { hasCode, RingtideError } from "@ringtide/common";
import type { Statement } from "../ast.ts";
import { errorAt, withPosition } from "./errors.ts";
import { literal } from "./expressions.ts";
import { select, show } from "./queries.ts";
import { NO_FLUX, refusal } from "./refusals.ts";
import { checkSize } from "./size.ts";
import { MAX_LENGTH, type Parameters, type Parsing, type Token, Tokens } from "./tokens.ts";

const FIRST_WORDS = "SELECT DELETE SHOW CREATE DROP EXPLAIN GRANT REVOKE ALTER SET KILL".split(" ");

/** The keywords that complete the name of a statement that writes or administers. */
const NEXT_WORDS: Readonly<Record<string, readonly string[]>> = {
  CREATE: ["CONTINUOUS", "DATABASE", "USER", "RETENTION", "SUBSCRIPTION"],
  DROP: ["CONTINUOUS", "DATABASE", "MEASUREMENT", "RETENTION", "SERIES", "SHARD", "SUBSCRIPTION", "USER"],
  ALTER: ["RETENTION"],
  SET: ["PASSWORD"],
  KILL: ["QUERY"],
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
  if (tokens.at("SELECT", "SHOW")) {
    const query = tokens.at("SELECT") ? yield* select(tokens) : yield* show(tokens);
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
    expected = NEXT_WORDS[tokens.next.kind];
  }
  const name = words.join(" ");
  if (name !== "CREATE DATABASE") throw refusal(name, first);
  tokens.take();
  return createDatabase(tokens, first);
}

/** Accepts the options that describe what Ringtide does anyway. The duration of shards has no effect on results. */
function createDatabase(tokens: Tokens, first: Token): Statement {
  const { text: name } = tokens.expect("identifier");
  if (name === "") throw errorAt(first, "the name of the database is empty");
  let policy = "";
  if (tokens.accept("WITH")) {
    const options = ["DURATION", "REPLICATION", "SHARD"];
    if (!tokens.at(...options, "NAME")) throw tokens.unexpected("DURATION, NAME, REPLICATION, SHARD");
    for (const option of options) {
      const place = tokens.next;
      if (tokens.accept(option) && !isHonored(tokens, option)) throw refusal(`CREATE DATABASE WITH ${option}`, place);
    }
    if (tokens.accept("NAME")) policy = tokens.expect("identifier").text;
  }
  return { kind: "createDatabase", name, policy, place: tokens.since(first) };
}

function isHonored(tokens: Tokens, option: string): boolean {
  if (option === "REPLICATION") return Number(tokens.expect("integer").text) === 1;
  if (option === "SHARD") tokens.expect("DURATION");
  if (tokens.accept("INF")) return true;
  if (!tokens.at("duration")) throw tokens.unexpected("duration");
  return literal(tokens).value === 0n || option === "SHARD";
}
