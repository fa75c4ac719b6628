/* Translates requests into the messages of PostgreSQL's protocol, and its responses into parts and outcomes. */
import { messages, protocol } from "@electric-sql/pglite";
import { SqlState } from "../base/errors.ts";
import type { BoundStatement, Format, ResultColumn, ResultPart } from "../base/executor.ts";
import { tokenize } from "../base/tokens.ts";
import type { EngineOutcome, EngineRequest } from "../engine/messages.ts";

/** Clients expect the catalog of the version that the gateway reports, which is older than PGlite's. */
const RENAMED_COLUMNS = new Map([
  ["daticulocale", "datlocale"],
  ["colliculocale", "colllocale"],
]);
const HEADER_BYTES = 5;
const DATA_ROW = "D".charCodeAt(0);
const PART_BYTES = 64 * 1024;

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
  const codes = (list: readonly Format[]): Buffer[] =>
    [list.length, ...list.map((format) => Number(format === "binary"))].map((code) => integer(code, 2));
  const body = Buffer.concat([
    Buffer.from("\0\0"),
    ...codes(parameters.map(({ format }) => format)),
    integer(parameters.length, 2),
    ...parameters.flatMap(({ bytes }) => (bytes === null ? [integer(-1, 4)] : [integer(bytes.length, 4), bytes])),
    ...codes(formats),
  ]);
  return Buffer.concat([Buffer.from("B"), integer(body.length + 4, 4), body]);
}

function integer(value: number, size: 2 | 4): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes.subarray(-size);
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
  #rows: Buffer[] = [];
  #rowBytes = 0;
  /** Set only in the response to `describe`. */
  #parameterTypes: number[] | undefined;

  constructor(send: (part: ResultPart) => void) {
    this.#send = send;
  }

  push(bytes: Uint8Array): void {
    this.#unread = Buffer.concat([this.#unread, bytes]);
    while (this.#unread.length >= HEADER_BYTES && this.#unread.length > this.#unread.readInt32BE(1)) {
      const message = this.#unread.subarray(0, 1 + this.#unread.readInt32BE(1));
      this.#unread = this.#unread.subarray(message.length);
      if (message[0] !== DATA_ROW || this.#rowBytes >= PART_BYTES) this.#sendRows();
      if (message[0] === DATA_ROW) {
        this.#rows.push(message);
        this.#rowBytes += message.length;
      } else this.#parser.parse(new Uint8Array(message), (parsed) => this.#handle(parsed));
    }
  }

  #sendRows(): void {
    if (this.#rows.length > 0) this.#send({ kind: "rows", bytes: Buffer.concat(this.#rows) });
    this.#rows = [];
    this.#rowBytes = 0;
  }

  #handle(message: messages.BackendMessage): void {
    if (message instanceof messages.ParameterDescriptionMessage) this.#parameterTypes = message.dataTypeIDs;
    else if (message instanceof messages.RowDescriptionMessage) this.#setColumns(message.fields.map(columnOf));
    else if (message instanceof messages.NoticeMessage) this.#send({ kind: "notice", text: message.message ?? "" });
    else if (message instanceof messages.DatabaseError) {
      const { code = SqlState.internalError, detail, hint, position } = message;
      const details = { detail, hint, position: position === undefined ? undefined : Number(position) };
      this.outcome = { kind: "error", state: code, message: message.message, details };
    } else if (message.name === "noData") this.#setColumns([]);
    else if (message.name === "commandComplete") this.outcome = { kind: "done" };
  }

  #setColumns(columns: ResultColumn[]): void {
    if (this.#parameterTypes === undefined) this.#send({ kind: "columns", columns });
    else this.outcome = { kind: "described", description: { parameterTypes: this.#parameterTypes, columns } };
  }
}

function columnOf({ name, dataTypeID, dataTypeSize, dataTypeModifier }: messages.Field): ResultColumn {
  return { name, typeOid: dataTypeID, typeSize: dataTypeSize, typeModifier: dataTypeModifier };
}
