/* The message flow after the login: simple and extended queries. */
import type { Logger } from "@ringtide/common";
import { fail, SqlError, SqlState } from "../base/errors.ts";
import type { SettingValues } from "../base/executor.ts";
import { errorResponse, formatAt, int16, message, rowDescription } from "../protocol/messages.ts";
import { ProtocolError, type Reader } from "../protocol/reader.ts";
import { DEFINITIONS } from "../settings/definitions.ts";
import { settingValue } from "../settings/values.ts";
import { parseCommand } from "./commands.ts";
import { TEXT } from "./local-select.ts";
import {
  type Connection,
  checkStatement,
  describePortal,
  describeStatement,
  runPortal,
  withTimeout,
} from "./runner.ts";
import type { Prepared } from "./session.ts";
import { splitStatements, type TokenStream } from "./token-stream.ts";

const MAX_PARAMETERS = 65_535;
const REPORTED_SETTINGS = [...DEFINITIONS.values()].filter(({ reported }) => reported).map(({ name }) => name);

const HANDLERS: Readonly<Record<string, (connection: Connection, body: Reader) => Promise<void> | void>> = {
  Q: simpleQuery,
  P: parse,
  B: bind,
  D: describe,
  E: execute,
  C: close,
  H: ({ channel }) => channel.flush(),
  S: (_connection, body) => body.end(),
};

/** Returns when the client sends Terminate. */
export async function serveQueries(connection: Connection, logger: Logger): Promise<void> {
  const { channel, session } = connection;
  let reported = await sendReady(connection, {});
  let skipsUntilSync = false;
  for (let type = await channel.readType(); type !== "X"; type = await channel.readType()) {
    const handler = HANDLERS[type];
    if (handler === undefined) throw new ProtocolError(`unsupported message type ${type.charCodeAt(0)}`);
    const body = await channel.readBody();
    if (skipsUntilSync && type !== "S") continue;
    const endsCycle = type === "Q" || type === "S";
    try {
      await handler(connection, body);
      skipsUntilSync = false;
    } catch (error) {
      if (error instanceof ProtocolError || channel.signal.aborted) throw error;
      session.abort();
      channel.send(errorResponse("ERROR", clientError(error, logger)));
      skipsUntilSync = !endsCycle;
    }
    if (endsCycle) reported = await sendReady(connection, reported);
    else await (skipsUntilSync ? channel.flush() : channel.flushIfFull());
  }
}

export function clientError(error: unknown, logger: Logger): SqlError {
  if (error instanceof SqlError) return error;
  logger.error("unexpected error in a connection", { error: error instanceof Error ? error.stack : error });
  return new SqlError(SqlState.internalError, "internal error: see the log of `ringtide tables`");
}

/** Ends an implicit transaction, and returns the settings that the client now knows. */
async function sendReady({ channel, session }: Connection, known: SettingValues): Promise<SettingValues> {
  if (session.status === "I") session.end("commit");
  const current = REPORTED_SETTINGS.map((name) => [name, settingValue(session.settings, name)] as const);
  for (const [name, value] of current) if (value !== known[name]) channel.send(message("S", [name, value])); // ParameterStatus
  await channel.flush(message("Z", [Buffer.from(session.status)])); // ReadyForQuery
  return Object.fromEntries(current);
}

function prepare(input: TokenStream, types: readonly number[], maxParameters: number): Prepared {
  const command = parseCommand(input);
  let length = types.length;
  for (const { text } of input.tokens.filter((token) => token.kind === "parameter")) {
    const number = Number(text.slice(1));
    if (number < 1 || number > maxParameters) fail(SqlState.undefinedParameter, `there is no parameter ${text}`);
    length = Math.max(length, number);
  }
  return { command, parameterTypes: Array.from({ length }, (_, index) => types[index] ?? 0) };
}

async function simpleQuery(connection: Connection, body: Reader): Promise<void> {
  const { channel, session } = connection;
  const sql = body.string();
  body.end();
  session.statements.delete("");
  for (const input of splitStatements(sql)) {
    const portal = session.bind("", prepare(input, [], 0), [], ["text"]);
    await withTimeout(connection, async () => {
      const columns = await describePortal(connection, portal);
      if (columns !== undefined) channel.send(rowDescription(columns, portal.formats));
      channel.send(await runPortal(connection, portal, 0));
    });
    await channel.flushIfFull();
  }
}

async function parse(connection: Connection, body: Reader): Promise<void> {
  const { channel, session } = connection;
  const name = body.string();
  const sql = body.string();
  const types = body.list(() => body.int32() >>> 0);
  body.end();
  if (name === "") session.statements.delete(name);
  const [input, second] = splitStatements(sql);
  if (second !== undefined) fail(SqlState.syntaxError, "a prepared statement can have only one command");
  const statement = prepare(input, types, MAX_PARAMETERS);
  session.requireUsable(statement.command);
  // The unnamed statement is usually executed at once, which finds the same errors with one request to the engine.
  if (name !== "") await withTimeout(connection, () => checkStatement(connection, statement));
  session.addStatement(name, statement, sql.length);
  channel.send(message("1")); // ParseComplete
}

function bind({ channel, session }: Connection, body: Reader): void {
  const name = body.string();
  const statementName = body.string();
  const formats = body.formats();
  const parameters = body.values().map((bytes, index) => ({ bytes, format: formatAt(formats, index) }));
  const resultFormats = body.formats();
  body.end();
  const statement = session.statement(statementName);
  const expected = statement.parameterTypes.length;
  if (parameters.length !== expected || (formats.length > 1 && formats.length !== expected))
    fail(SqlState.protocolViolation, `the statement has ${expected} parameters, but Bind has another number`);
  session.bind(name, statement, parameters, resultFormats);
  channel.send(message("2")); // BindComplete
}

async function describe(connection: Connection, body: Reader): Promise<void> {
  const { channel, session } = connection;
  const { isPortal, name } = readTarget(body);
  if (isPortal) {
    const portal = session.portal(name);
    const columns = await withTimeout(connection, () => describePortal(connection, portal));
    return channel.send(rowDescription(columns, portal.formats));
  }
  const statement = session.statement(name);
  const columns = await withTimeout(connection, () => describeStatement(connection, statement));
  const inferred = statement.description?.parameterTypes ?? [];
  const types = statement.parameterTypes.map((type, index) => inferred[index] || type || TEXT.typeOid);
  channel.send(message("t", [int16(types.length), ...types])); // ParameterDescription
  channel.send(rowDescription(columns, ["text"]));
}

async function execute(connection: Connection, body: Reader): Promise<void> {
  const { channel, session } = connection;
  const portal = session.portal(body.string());
  const maxRows = Math.max(0, body.int32());
  body.end();
  channel.send(await withTimeout(connection, () => runPortal(connection, portal, maxRows)));
}

function close({ channel, session }: Connection, body: Reader): void {
  const { isPortal, name } = readTarget(body);
  if (isPortal) session.closePortal(name);
  else session.statements.delete(name);
  channel.send(message("3")); // CloseComplete
}

function readTarget(body: Reader): { isPortal: boolean; name: string } {
  const target = body.string();
  body.end();
  if (!/^[PS]/.test(target)) throw new ProtocolError("Describe and Close must name a statement or a portal");
  return { isPortal: target.startsWith("P"), name: target.slice(1) };
}
