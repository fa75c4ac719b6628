/* Parses the gateway's own statements, and finds the queries that go to an engine. */
import { fail, READ_ONLY, SqlState, unsupported } from "../base/errors.ts";
import { quoteName } from "../base/tokens.ts";
import type { CopyOptions } from "../protocol/copy.ts";
import { onOrOff } from "../settings/formats.ts";
import { definitionOf, settingValue } from "../settings/values.ts";
import { parseLocalSelect, type SelectItem, TEXT } from "./local-select.ts";
import type { Command, Query, Session } from "./session.ts";
import { keywordOf, type TokenStream } from "./token-stream.ts";

const QUERY = /^(select|with|values|table|from|pivot|unpivot|\()$/;
const EXPLAIN = /^explain (\( (?!select |with |\()[^()]*\) |(analy[sz]e )?(verbose )?)/;
const WRITE = /^(insert|update|delete|merge|truncate|create|alter|drop|grant|revoke|comment|vacuum|analyze)$/;
const NESTED_WRITE = /(?<! as| \.) into |^with .*[()] (delete from|update( \S+){1,6} set) | for (no key )?update( |$)/;
const UNSUPPORTED =
  /^(attach|detach|install|load|pragma|use|export|import|checkpoint|describe|summarize|call|do|prepare|execute|listen|notify|lock|move)$/;
const SHOW_ALL = "SELECT name, current_setting(name) AS setting, short_desc AS description FROM pg_settings";
const LEVELS = ["read committed", "read uncommitted", "repeatable read", "serializable"];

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
      if (input.accept("all")) return { kind: "query", query: { sql: SHOW_ALL, prefix: "" } };
      const name = parseSettingName(input);
      const item: SelectItem = {
        column: { ...TEXT, name },
        operands: [],
        evaluate: ({ settings }) => settingValue(settings, name),
      };
      return { kind: "show", items: [item] };
    }
    case "set":
      return parseSet(input);
    case "reset": {
      if (input.accept("all")) return change("RESET", (session) => session.resetSettings());
      const name = parseSettingName(input);
      return change("RESET", (session) => session.set(name, undefined, false));
    }
    case "discard": {
      const subject = input.accept("all", "plans", "sequences", "temp") ?? input.fail();
      return change(`DISCARD ${subject.toUpperCase()}`, (session) => subject === "all" && session.discardAll());
    }
    case "close": {
      if (input.accept("all")) return change("CLOSE CURSOR ALL", (session) => session.closePortals(() => true));
      const name = input.name();
      return change("CLOSE CURSOR", (session) => session.portal(name) && session.closePortal(name));
    }
    case "deallocate": {
      input.accept("prepare");
      if (input.accept("all")) return change("DEALLOCATE ALL", (session) => session.statements.clear());
      const name = input.name();
      return change("DEALLOCATE", (session) => session.statement(name) && session.statements.delete(name));
    }
    case "unlisten":
      return input.accept("*") ? change("UNLISTEN", () => undefined) : unsupported("UNLISTEN");
    case "declare": {
      const name = input.name();
      input.accept("no scroll");
      if (input.accept("binary", "scroll", "insensitive")) unsupported("a BINARY, SCROLL or INSENSITIVE cursor");
      const form = input.accept("cursor for", "cursor with hold for", "cursor without hold for") ?? input.fail();
      return { kind: "declare", name, hold: form.includes("with hold"), query: parseQuery(input, input.tokens.length) };
    }
    case "fetch": {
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
  if (WRITE.test(first) || NESTED_WRITE.test(outline)) fail(SqlState.readOnly, READ_ONLY);
  if (UNSUPPORTED.test(first)) unsupported(first.toUpperCase());
  input.index = Math.max(input.index, endIndex - outline.split(" ").length);
  if (!QUERY.test(first)) input.fail();
  input.index = endIndex;
  const start = tokens[0]?.start;
  return { sql: input.source.slice(start, tokens.at(-1)?.end), prefix: input.source.slice(0, start) };
}

function change(tag: string, apply: (session: Session) => unknown): Command {
  return { kind: "change", tag, apply };
}

function parseTransaction(input: TokenStream, keyword: string): Command | undefined {
  if (keyword === "savepoint" || keyword === "release") {
    input.accept("savepoint");
    const name = input.name();
    return change(keyword.toUpperCase(), (session) => session[keyword](name));
  }
  if (!["begin", "start", "commit", "end", "rollback", "abort"].includes(keyword)) return undefined;
  input.accept("work", "transaction");
  if (input.accept("and chain")) unsupported("AND CHAIN");
  if (keyword === "commit" || keyword === "end") return change("COMMIT", (session) => session.end("commit"));
  if (keyword === "begin" || keyword === "start") {
    const isolation = parseModes(input);
    return change(keyword === "begin" ? "BEGIN" : "START TRANSACTION", (session) => session.begin(isolation));
  }
  if (!input.accept("to savepoint", "to")) return change("ROLLBACK", (session) => session.end("rollback"));
  const name = input.name();
  return change("ROLLBACK", (session) => session.rollBackTo(name));
}

/** Returns the isolation level, if the modes have one. The others have no effect. */
function parseModes(input: TokenStream): string | undefined {
  let isolation: string | undefined;
  while (input.next !== undefined) {
    if (input.accept("isolation level")) isolation = input.accept(...LEVELS) ?? input.fail();
    else if (!input.accept("read only", "read write", "deferrable", "not deferrable", ",")) input.fail();
  }
  return isolation;
}

function parseSettingName(input: TokenStream): string {
  if (input.accept("time zone")) return "TimeZone";
  if (input.accept("transaction isolation level")) return "transaction_isolation";
  if (input.accept("session authorization", "authorization")) return "session_authorization";
  if (input.accept("xml option")) return "xmloption";
  const name = input.list(".", () => input.name()).join(".");
  if (name === "schema") return "search_path";
  return name === "names" ? "client_encoding" : definitionOf(name).name;
}

function parseSet(input: TokenStream): Command {
  const isLocal = input.accept("session", "local") === "local";
  if (input.accept("transaction snapshot")) unsupported("SET TRANSACTION SNAPSHOT", "Transactions give no snapshot.");
  const scope = input.accept("transaction", "characteristics as transaction");
  if (scope !== undefined) {
    const isolation = parseModes(input);
    const setting = scope === "transaction" ? "transaction_isolation" : "default_transaction_isolation";
    return change("SET", (session) => isolation && session.set(setting, isolation, false));
  }
  const name = parseSettingName(input);
  input.accept("to", "=");
  const item = (): string => {
    const text = (input.accept("-", "+") ?? "") + (input.take("string", "number") ?? input.name());
    return name === "search_path" && !/^[a-z_][a-z_\d]*$/.test(text) ? quoteName(text) : text;
  };
  const isDefault = input.accept("default") ?? (name === "TimeZone" && input.accept("local"));
  const value = isDefault ? undefined : input.list(",", item).join(", ");
  return change("SET", (session) => session.set(name, value, isLocal));
}

function parseCopy(input: TokenStream): Command {
  const keywords = input.tokens.map(keywordOf);
  if (keywords[1] !== "(" && keywords.includes("from")) fail(SqlState.readOnly, READ_ONLY);
  const end = keywords.findLastIndex((_, index) => keywords.slice(index, index + 3).join(" ") === ") to stdout");
  if (end < 0 || !input.accept("(")) unsupported("COPY other than COPY (SELECT ...) TO STDOUT");
  const query = parseQuery(input, end);
  // The options are either `(FORMAT csv, HEADER)` or the older `CSV HEADER`.
  let format: CopyOptions["format"] = "text";
  let header = false;
  let delimiter: string | undefined;
  while (input.next !== undefined) {
    if (input.accept("to stdout", "with", "format", "(", ",", ")")) continue;
    const word = input.take("string") ?? input.name();
    input.accept("as");
    if (word === "text" || word === "csv" || word === "binary") format = word;
    else if (word === "header") header = onOrOff(input.accept("true", "false", "on", "off") ?? "on") === "on";
    else if (word === "delimiter") delimiter = input.take("string") ?? input.fail();
    else unsupported(`the COPY option ${word.toUpperCase()}`);
  }
  if (format === "binary" && (header || delimiter)) unsupported("binary COPY with other options");
  delimiter ??= format === "csv" ? "," : "\t";
  if (!/^[^\w\\."\r\n]$/.test(delimiter)) unsupported(`the COPY delimiter "${delimiter}"`);
  return { kind: "copy", query, options: { format, header, delimiter } };
}
