/* Translates requests into the messages of PostgreSQL's protocol, and its responses into parts and outcomes. */
import { messages, protocol } from "@electric-sql/pglite";
import { SqlState } from "../base/errors.ts";
import type { BoundStatement, Format, ResultColumn, ResultPart } from "../base/executor.ts";
import { tokenize } from "../base/tokens.ts";
import type { EngineOutcome, EngineRequest } from "../engine/messages.ts";
import { formatCode, int16, message, messageEnd, valueFields } from "../protocol/messages.ts";
import { parseSettingChange, SETTING_CHANGED } from "./settings.ts";

/** Clients expect the catalog of the version that the gateway reports, which is older than PGlite's. */
const RENAMED_COLUMNS = new Map([
  ["daticulocale", "datlocale"],
  ["colliculocale", "colllocale"],
]);
const HEADER_BYTES = 5;
const DATA_ROW = "D".charCodeAt(0);

export function encodeRequest({ kind, statement }: EngineRequest): Uint8Array {
  const { parse, describe, execute, sync } = protocol.serialize;
  const parsing = parse({ text: withCurrentColumns(statement.sql), types: [...statement.parameterTypes] });
  if (kind === "describe") return Buffer.concat([parsing, describe({ type: "S" }), sync()]);
  return Buffer.concat([parsing, bindMessage(statement), describe({ type: "P" }), execute(), sync()]);
}

function withCurrentColumns(sql: string): string {
  let result = "";
  for (const { kind, text, start } of tokenize(sql)) {
    const name = kind === "word" ? RENAMED_COLUMNS.get(text) : undefined;
    // The padding preserves the positions of errors.
    if (name !== undefined) result += sql.slice(result.length, start) + name.padEnd(text.length);
  }
  return result + sql.slice(result.length);
}

/** PGlite's own function cannot choose a format for each column. */
function bindMessage({ parameters, formats }: BoundStatement): Uint8Array {
  const codes = (list: readonly Format[]) => [int16(list.length), ...list.map(formatCode)];
  const values = valueFields(parameters.map(({ bytes }) => bytes));
  return message("B", ["", "", ...codes(parameters.map(({ format }) => format)), ...values, ...codes(formats)]);
}

/** Decodes the response to one request as it arrives. DataRow messages pass unchanged. */
export class ResponseDecoder {
  /** PGlite discards the exceptions of WebAssembly, such as a stack overflow, so a response can end early. */
  outcome: EngineOutcome = {
    kind: "error",
    state: SqlState.internalError,
    message: "the catalog process could not complete the statement",
    details: {},
  };
  readonly #send: (part: ResultPart) => void;
  readonly #parser = new protocol.Parser();
  #unread = Buffer.alloc(0);
  /** Set only in the response to `describe`. */
  #parameterTypes: number[] | undefined;

  constructor(send: (part: ResultPart) => void) {
    this.#send = send;
  }

  push(bytes: Uint8Array): void {
    const rows: Buffer[] = [];
    this.#unread = Buffer.concat([this.#unread, bytes]);
    while (this.#unread.length >= HEADER_BYTES && this.#unread.length >= messageEnd(this.#unread, 0)) {
      const response = this.#unread.subarray(0, messageEnd(this.#unread, 0));
      this.#unread = this.#unread.subarray(response.length);
      if (response[0] === DATA_ROW) rows.push(response);
      else this.#parser.parse(new Uint8Array(response), (parsed) => this.#handle(parsed));
    }
    if (rows.length > 0) this.#send({ kind: "rows", bytes: Buffer.concat(rows) });
  }

  #handle(response: messages.BackendMessage): void {
    if (response instanceof messages.ParameterDescriptionMessage) this.#parameterTypes = response.dataTypeIDs;
    else if (response instanceof messages.RowDescriptionMessage) this.#setColumns(response.fields.map(columnOf));
    else if (response instanceof messages.NoticeMessage) {
      const text = response.message ?? "";
      this.#send(response.code === SETTING_CHANGED ? parseSettingChange(text) : { kind: "notice", text });
    } else if (response instanceof messages.DatabaseError) {
      const { code = SqlState.internalError, detail, hint, position } = response;
      const details = { detail, hint, position: position === undefined ? undefined : Number(position) };
      this.outcome = { kind: "error", state: code, message: response.message, details };
    } else if (response.name === "noData") this.#setColumns([]);
    else if (response.name === "commandComplete") this.outcome = { kind: "done" };
  }

  #setColumns(columns: ResultColumn[]): void {
    if (this.#parameterTypes === undefined) this.#send({ kind: "columns", columns });
    else this.outcome = { kind: "described", description: { parameterTypes: this.#parameterTypes, columns } };
  }
}

function columnOf({ name, dataTypeID, dataTypeSize, dataTypeModifier }: messages.Field): ResultColumn {
  return { name, typeOid: dataTypeID, typeSize: dataTypeSize, typeModifier: dataTypeModifier };
}
