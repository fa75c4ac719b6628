/* The grammar of the statements other than queries. Each rule starts after the keywords that name its statement. */

import type { Deletion, Grant, PolicyOptions, SelectInto, Statement } from "../ast.ts";
import { errorAt, shown } from "./errors.ts";
import { literal } from "./expressions.ts";
import { checkResampling, selectOrInto } from "./into.ts";
import { condition, list, measurement } from "./queries.ts";
import { checkSize } from "./size.ts";
import type { Parsing, Tokens } from "./tokens.ts";

type WithoutPlace<Each = Statement> = Each extends Statement ? Omit<Each, "place"> : never;
type Rule = (tokens: Tokens) => WithoutPlace | Parsing<WithoutPlace>;

const MAX_REPLICATION = 2 ** 31 - 1;

export const RULES: Readonly<Record<string, Rule>> = {
  "CREATE DATABASE": createDatabase,
  "DROP DATABASE": (tokens) => ({ kind: "dropDatabase", name: identifier(tokens) }),
  "CREATE RETENTION POLICY": createPolicy,
  "ALTER RETENTION POLICY": alterPolicy,
  "DROP RETENTION POLICY": (tokens) => ({ kind: "dropPolicy", ...nameOnDatabase(tokens) }),
  DELETE: (tokens) => deletion(tokens, "delete"),
  "DROP SERIES": (tokens) => deletion(tokens, "dropSeries"),
  "DROP MEASUREMENT": (tokens) => ({ kind: "dropMeasurement", name: identifier(tokens) }),
  "CREATE CONTINUOUS QUERY": createContinuousQuery,
  "DROP CONTINUOUS QUERY": (tokens) => ({ kind: "dropContinuousQuery", ...nameOnDatabase(tokens) }),
  "SHOW CONTINUOUS QUERIES": () => ({ kind: "showContinuousQueries" }),
  "CREATE USER": createUser,
  "DROP USER": (tokens) => ({ kind: "dropUser", user: userName(tokens) }),
  "SET PASSWORD": setPassword,
  GRANT: (tokens) => grant(tokens, "grant", "TO"),
  REVOKE: (tokens) => grant(tokens, "revoke", "FROM"),
  "SHOW USERS": () => ({ kind: "showUsers" }),
  "SHOW GRANTS": (tokens) => ({ kind: "showGrants", user: userName(tokens, "FOR") }),
  "SHOW QUERIES": () => ({ kind: "showQueries" }),
  "KILL QUERY": killQuery,
};

function identifier(tokens: Tokens): string {
  return tokens.expect("identifier").text;
}

function identifierAfter(tokens: Tokens, keyword: string): string {
  tokens.expect(keyword);
  return identifier(tokens);
}

/** Logins and SQL normalize names in the same way. */
function userName(tokens: Tokens, keyword?: string): string {
  if (keyword !== undefined) tokens.expect(keyword);
  return identifier(tokens).normalize("NFC");
}

function nameOnDatabase(tokens: Tokens): { readonly name: string; readonly database: string } {
  return { name: identifier(tokens), database: identifierAfter(tokens, "ON") };
}

function duration(tokens: Tokens): bigint {
  if (!tokens.at("duration")) throw tokens.unexpected("duration");
  return literal(tokens).value as bigint;
}

/** Reads the option that begins with `keyword`. */
function policyOption(tokens: Tokens, keyword: string): PolicyOptions {
  tokens.expect(keyword);
  if (keyword === "REPLICATION") {
    const token = tokens.expect("integer");
    const replication = Number(token.text);
    if (replication >= 1 && replication <= MAX_REPLICATION) return { replication };
    throw errorAt(token, `invalid value ${shown(token.text)}: must be 1 <= n <= ${MAX_REPLICATION}`);
  }
  if (keyword === "SHARD") tokens.expect("DURATION");
  const value = tokens.accept("INF") ? 0n : duration(tokens);
  return keyword === "SHARD" ? { shardDuration: value } : { duration: value };
}

function createDatabase(tokens: Tokens): WithoutPlace {
  const name = identifier(tokens);
  if (!tokens.accept("WITH")) return { kind: "createDatabase", name, policy: "", options: undefined };
  const keywords = ["DURATION", "REPLICATION", "SHARD"];
  if (!tokens.at(...keywords, "NAME")) throw tokens.unexpected("DURATION, NAME, REPLICATION, SHARD");
  const options: PolicyOptions = {};
  for (const keyword of keywords) if (tokens.at(keyword)) Object.assign(options, policyOption(tokens, keyword));
  return { kind: "createDatabase", name, policy: tokens.accept("NAME") ? identifier(tokens) : "", options };
}

function createPolicy(tokens: Tokens): WithoutPlace {
  const names = nameOnDatabase(tokens);
  const options = { ...policyOption(tokens, "DURATION"), ...policyOption(tokens, "REPLICATION") };
  if (tokens.accept("SHARD")) {
    tokens.expect("DURATION");
    if (tokens.at("INF")) throw errorAt(tokens.next, "invalid duration INF for shard duration");
    options.shardDuration = duration(tokens);
  }
  return { kind: "createPolicy", ...names, options, isDefault: tokens.accept("DEFAULT") };
}

function alterPolicy(tokens: Tokens): WithoutPlace {
  const name = tokens.accept("DEFAULT") ? "default" : identifier(tokens);
  const database = identifierAfter(tokens, "ON");
  const keywords = ["DURATION", "REPLICATION", "SHARD", "DEFAULT"];
  const options: PolicyOptions = {};
  const seen = new Set<string>();
  while (tokens.at(...keywords)) {
    const { kind } = tokens.next;
    if (seen.has(kind)) throw errorAt(tokens.next, `found duplicate ${kind} option`);
    seen.add(kind);
    if (!tokens.accept("DEFAULT")) Object.assign(options, policyOption(tokens, kind));
  }
  if (seen.size === 0) throw tokens.unexpected(keywords.join(", "));
  return { kind: "alterPolicy", name, database, options, isDefault: seen.has("DEFAULT") };
}

function* deletion(tokens: Tokens, kind: Deletion["kind"]): Parsing<WithoutPlace> {
  const first = tokens.next;
  if (!tokens.at("FROM", "WHERE")) throw tokens.unexpected("FROM, WHERE");
  const sources = tokens.accept("FROM") ? yield* list(tokens, measurement) : [];
  // InfluxDB reports these errors at the start of the query.
  for (const { database, policy } of sources) {
    if (policy !== undefined) throw errorAt({ offset: 0 }, "retention policy not supported");
    if (database !== undefined) throw errorAt({ offset: 0 }, "database not supported");
  }
  const statement = { kind, sources, where: yield* condition(tokens) };
  yield* checkSize({ ...statement, place: first });
  return statement;
}

function* createContinuousQuery(tokens: Tokens): Parsing<WithoutPlace> {
  const names = nameOnDatabase(tokens);
  const resamples = tokens.accept("RESAMPLE");
  const resampleEvery = resamples && tokens.accept("EVERY") ? duration(tokens) : 0n;
  const resampleFor = resamples && tokens.accept("FOR") ? duration(tokens) : 0n;
  if (resamples && resampleEvery === 0n && resampleFor === 0n) throw tokens.unexpected("EVERY, FOR");
  tokens.expect("BEGIN");
  const body = (yield* selectOrInto(tokens, { needsTarget: true })) as SelectInto;
  checkResampling(tokens, body.select, resampleEvery, resampleFor);
  tokens.expect("END");
  return { kind: "createContinuousQuery", ...names, resampleEvery, resampleFor, body };
}

function createUser(tokens: Tokens): WithoutPlace {
  const user = userName(tokens);
  tokens.expect("WITH");
  tokens.expect("PASSWORD");
  const password = tokens.expect("string").text;
  const isAdmin = tokens.accept("WITH");
  if (isAdmin) for (const keyword of ["ALL", "PRIVILEGES"]) tokens.expect(keyword);
  return { kind: "createUser", user, password, isAdmin };
}

function setPassword(tokens: Tokens): WithoutPlace {
  const user = userName(tokens, "FOR");
  tokens.expect("=");
  return { kind: "setPassword", user, password: tokens.expect("string").text };
}

function grant(tokens: Tokens, kind: Grant["kind"], preposition: string): WithoutPlace {
  if (!tokens.at("READ", "WRITE", "ALL")) throw tokens.unexpected("READ, WRITE, ALL [PRIVILEGES]");
  const privilege = tokens.take().kind as Grant["privilege"];
  if (privilege === "ALL") tokens.accept("PRIVILEGES");
  const next = privilege === "ALL" ? tokens.expect("ON", preposition) : tokens.expect("ON");
  if (next.kind !== "ON") return { kind, privilege, database: undefined, user: userName(tokens) };
  return { kind, privilege, database: identifier(tokens), user: userName(tokens, preposition) };
}

function killQuery(tokens: Tokens): WithoutPlace {
  const id = Number(tokens.expect("integer").text);
  // The id identifies the node, so the host is not needed.
  if (tokens.accept("ON")) identifier(tokens);
  return { kind: "killQuery", id };
}
