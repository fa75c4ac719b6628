/* Parses the gateway's own statements, and finds the queries that go to an engine. */
import { SqlError, SqlState } from "../base/errors.ts";
import type { CopyOptions } from "../protocol/copy.ts";
import { parseLocalSelect, type SelectItem, TEXT } from "./local-select.ts";
import { onOrOff, settingName } from "./settings.ts";
import { keywordOf, type TokenStream } from "./token-stream.ts";

export interface Query {
  readonly sql: string;
  /** The text before the query in the client's message. Undefined if the gateway wrote the query. */
  readonly prefix: string | undefined;
}

/** An undefined value is the default. */
type Assignment = readonly [name: string, value: string | undefined];

/** A command that only changes the state of the session. An undefined name means ALL. */
export type SessionCommand = { readonly tag: string } & (
  | { readonly kind: "set" | "setLocal" | "begin"; readonly assignments: readonly Assignment[] }
  | { readonly kind: "commit" | "rollback"; readonly chain: boolean }
  | {
      readonly kind: "savepoint" | "release" | "rollbackTo" | "close" | "deallocate";
      readonly name: string | undefined;
    }
  | { readonly kind: "resetAll" | "discardAll" | "noOperation" }
);

export type Command =
  | SessionCommand
  | { readonly kind: "empty" | "showAll" }
  | { readonly kind: "select" | "show"; readonly items: readonly SelectItem[] }
  | { readonly kind: "query" | "explain"; readonly query: Query }
  | { readonly kind: "copy"; readonly query: Query; readonly options: CopyOptions }
  | { readonly kind: "declare"; readonly query: Query; readonly name: string; readonly options: readonly string[] }
  | { readonly kind: "fetch" | "move"; readonly name: string; readonly count: number };

const QUERY = /^(select|with|values|table|from|pivot|unpivot|\()$/;
const EXPLAIN = /^explain (\( (?!select |with |\()[^()]*\) |(analy[sz]e )?(verbose )?)/;
const WRITE =
  /^(insert|update|delete|merge|truncate|create|alter|drop|grant|revoke|comment|refresh|reindex|vacuum|analyze)$/;
const NESTED_WRITE = /(?<! as| \.) into |^with .*[()] (delete from|update( \S+){1,6} set) | for (no key )?update( |$)/;
const UNSUPPORTED =
  /^(attach|detach|install|load|pragma|use|export|import|checkpoint|describe|summarize|call|do|prepare|execute|listen|notify|lock)$/;
const ISOLATION_LEVELS = ["read committed", "read uncommitted", "repeatable read", "serializable"];
const CURSOR_OPTIONS = ["binary", "insensitive", "asensitive", "no scroll", "cursor", "with hold", "without hold"];

export function parseCommand(input: TokenStream): Command {
  if (input.next === undefined) return { kind: "empty" };
  const keyword = input.take("word") ?? "";
  const command = parseTransaction(input, keyword) ?? parseOwn(input, keyword);
  if (command !== undefined) return input.next === undefined ? command : input.fail();
  input.index = 0;
  return { kind: keyword === "explain" ? "explain" : "query", query: parseQuery(input, input.tokens.length) };
}

function parseOwn(input: TokenStream, keyword: string): Command | undefined {
  switch (keyword) {
    case "select": {
      const items = parseLocalSelect(input);
      return items && { kind: "select", items };
    }
    case "show": {
      if (input.accept("all")) return { kind: "showAll" };
      const name = parseSettingName(input);
      const item: SelectItem = { column: { ...TEXT, name }, operands: [], evaluate: ({ settings }) => settings[name] };
      return { kind: "show", items: [item] };
    }
    case "set":
      return parseSet(input);
    case "reset":
      if (input.accept("all")) return { kind: "resetAll", tag: "RESET" };
      return { kind: "set", tag: "RESET", assignments: [[parseSettingName(input), undefined]] };
    case "discard": {
      const subject = input.accept("all", "plans", "sequences", "temp", "temporary") ?? input.fail();
      return { kind: subject === "all" ? "discardAll" : "noOperation", tag: `DISCARD ${subject.toUpperCase()}` };
    }
    case "close":
    case "deallocate": {
      input.accept("prepare");
      const name = input.accept("all") ? undefined : input.name();
      const tag = keyword === "close" ? "CLOSE CURSOR" : "DEALLOCATE";
      return { kind: keyword, name, tag: name === undefined ? `${tag} ALL` : tag };
    }
    case "unlisten":
      if (!input.accept("*")) input.name();
      return { kind: "noOperation", tag: "UNLISTEN" };
    case "declare": {
      const name = input.name();
      const options: string[] = [];
      while (!(options.includes("cursor") && input.accept("for"))) {
        if (input.accept("scroll")) unsupported("a SCROLL cursor");
        options.push(input.accept(...CURSOR_OPTIONS) ?? input.fail());
      }
      return { kind: "declare", name, options, query: parseQuery(input, input.tokens.length) };
    }
    case "fetch":
    case "move": {
      input.accept("next", "forward");
      const count = input.accept("all") ? Number.POSITIVE_INFINITY : Math.floor(Number(input.take("number") ?? 1));
      if (count === 0 || input.accept("prior", "first", "last", "absolute", "relative", "backward", "-"))
        unsupported("a cursor direction other than FORWARD");
      input.accept("from", "in");
      return { kind: keyword, count, name: input.name() };
    }
    default:
      return keyword === "copy" ? parseCopy(input) : undefined;
  }
}

/** This only chooses the error. The engines enforce that nothing is written. */
function parseQuery(input: TokenStream, endIndex: number): Query {
  const tokens = input.tokens.slice(input.index, endIndex);
  const outline = tokens.map(keywordOf).join(" ").replace(EXPLAIN, "");
  const [first = ""] = outline.split(" ", 1);
  if (WRITE.test(first) || NESTED_WRITE.test(outline)) refuseWrite();
  if (UNSUPPORTED.test(first)) unsupported(first.toUpperCase());
  if (outline.includes(" set_config (")) unsupported("set_config() as part of a larger query");
  input.index = Math.max(input.index, endIndex - outline.split(" ").length);
  if (!QUERY.test(first)) input.fail();
  input.index = endIndex;
  const start = tokens[0]?.start;
  return { sql: input.source.slice(start, tokens.at(-1)?.end), prefix: input.source.slice(0, start) };
}

function parseTransaction(input: TokenStream, keyword: string): SessionCommand | undefined {
  if (keyword === "savepoint" || keyword === "release") {
    input.accept("savepoint");
    return { kind: keyword, tag: keyword.toUpperCase(), name: input.name() };
  }
  if (!["begin", "start", "commit", "end", "rollback", "abort"].includes(keyword)) return undefined;
  input.accept("work", "transaction");
  if (keyword === "begin" || keyword === "start")
    return { kind: "begin", tag: keyword === "begin" ? "BEGIN" : "START TRANSACTION", assignments: parseModes(input) };
  if (keyword === "rollback" && input.accept("to savepoint", "to"))
    return { kind: "rollbackTo", tag: "ROLLBACK", name: input.name() };
  const kind = keyword === "commit" || keyword === "end" ? "commit" : "rollback";
  return { kind, tag: kind.toUpperCase(), chain: input.accept("and chain", "and no chain") === "and chain" };
}

function parseModes(input: TokenStream): Assignment[] {
  let level: string | undefined;
  while (input.next !== undefined) {
    if (input.accept("isolation level")) level = input.accept(...ISOLATION_LEVELS) ?? input.fail();
    else if (!input.accept("read only", "read write", "deferrable", "not deferrable", ",")) input.fail();
  }
  return level === undefined ? [] : [["transaction_isolation", level]];
}

function parseSettingName(input: TokenStream): string {
  if (input.accept("time zone")) return "TimeZone";
  if (input.accept("transaction isolation level")) return "transaction_isolation";
  if (input.accept("session authorization", "authorization")) return "session_authorization";
  if (input.accept("names")) return "client_encoding";
  return input.accept("schema") ? "search_path" : settingName(input.list(".", () => input.name()).join("."));
}

function parseSet(input: TokenStream): SessionCommand {
  const kind = input.accept("session", "local") === "local" ? "setLocal" : "set";
  if (input.accept("transaction")) return { kind: "setLocal", tag: "SET", assignments: parseModes(input) };
  if (input.accept("characteristics as transaction")) return { kind, tag: "SET", assignments: parseModes(input) };
  const name = parseSettingName(input);
  input.accept("to", "=");
  const item = (): string => {
    const text = (input.accept("-", "+") ?? "") + (input.take("string", "number") ?? input.name());
    return name === "search_path" ? quoted(text).replace(/^"([a-z_][a-z_\d]*)"$/, "$1") : text;
  };
  const isDefault = input.accept("default") ?? (name === "TimeZone" && input.accept("local"));
  return { kind, tag: "SET", assignments: [[name, isDefault ? undefined : input.list(",", item).join(", ")]] };
}

function parseCopy(input: TokenStream): Command {
  let query: Query;
  if (input.accept("(")) {
    const keywords = input.tokens.map(keywordOf);
    const closing = keywords.findLastIndex((keyword, index) => keyword === ")" && keywords[index + 1] === "to");
    query = parseQuery(input, closing < 0 ? keywords.length : closing);
  } else {
    const names = (separator: string): string => input.list(separator, () => quoted(input.name())).join(separator);
    const table = names(".");
    query = { sql: `SELECT ${input.accept("(") ? names(",") : "*"} FROM ${table}`, prefix: undefined };
  }
  input.accept(")");
  if ((input.accept("from", "to") ?? input.fail()) === "from") refuseWrite();
  if (!input.accept("stdout")) unsupported("COPY to a file or a program", "Use TO STDOUT, or \\copy in psql.");
  return { kind: "copy", query, options: parseCopyOptions(input) };
}

/** Accepts both `(FORMAT csv, HEADER)` and the older `CSV HEADER`. */
function parseCopyOptions(input: TokenStream): CopyOptions {
  const given: Record<string, string> = {};
  while (input.next !== undefined) {
    if (input.accept("with", "(", ",", ")")) continue;
    const name = input.name();
    input.accept("as");
    if (name === "csv" || name === "binary") given["format"] = name;
    else if (name === "header")
      given[name] = input.accept("true", "false", "on", "off") ?? input.take("number", "string") ?? "on";
    else if (["format", "delimiter", "null", "encoding"].includes(name))
      given[name] = input.take("string") ?? input.name();
    else unsupported(`the COPY option ${name.toUpperCase()}`);
  }
  const { format = "text", delimiter = format === "csv" ? "," : "\t", encoding = "utf8" } = given;
  const header = (onOrOff(given["header"] ?? "off") ?? unsupported("this value of HEADER")) === "on";
  if (format !== "text" && format !== "csv" && format !== "binary") unsupported(`the COPY format "${format}"`);
  if (format === "binary" && Object.keys(given).length > 1) unsupported("binary COPY with other options");
  if (!/^[^a-z\d\\."\r\n]$/.test(delimiter)) unsupported(`the COPY delimiter "${delimiter}"`);
  if (!/^utf-?8$/i.test(encoding)) unsupported(`the encoding "${encoding}"`);
  return { format, header, delimiter, nullText: given["null"] ?? (format === "csv" ? "" : "\\N") };
}

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

function refuseWrite(): never {
  throw new SqlError(SqlState.readOnly, "this server is read-only: to write, send Ringtide's SQL to /sql on a node");
}

export function unsupported(subject: string, hint?: string): never {
  throw new SqlError(SqlState.featureNotSupported, `${subject} is not supported`, { hint });
}
