import { dataRow, int16, MessageType, message, messageEnd } from "./messages.ts";
import { Reader } from "./reader.ts";

export interface CopyOptions {
  readonly format: "text" | "csv" | "binary";
  readonly header: boolean;
  readonly delimiter: string;
  readonly nullText: string;
}

const BINARY_HEADER = Buffer.from("PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0", "latin1");
/** The escapes of the characters 8 to 13. */
const ESCAPE_LETTERS = "btnvfr";

/** Converts DataRow messages into the messages of COPY TO STDOUT. */
export class CopyEncoder {
  readonly #options: CopyOptions;
  /** Clients expect the binary header in the same message as the first row. */
  readonly #unsentHeader: Buffer[] = [BINARY_HEADER];

  constructor(options: CopyOptions) {
    this.#options = options;
  }

  start(names: readonly string[]): Buffer {
    const code = this.#options.format === "binary" ? 1 : 0;
    const fields = [Uint8Array.of(code), int16(names.length), ...names.map(() => int16(code))];
    const header = this.#options.header ? [this.rows(dataRow(names.map((name) => Buffer.from(name))))] : [];
    return Buffer.concat([message(MessageType.copyOutResponse, fields), ...header]);
  }

  rows(dataRows: Buffer): Buffer {
    const messages: Buffer[] = [];
    for (let offset = 0; offset < dataRows.length; offset = messageEnd(dataRows, offset)) {
      const body = dataRows.subarray(offset + 5, messageEnd(dataRows, offset));
      messages.push(this.#options.format === "binary" ? this.#binaryRow(body) : this.#textRow(body));
    }
    return Buffer.concat(messages);
  }

  end(): Buffer {
    const trailer = this.#options.format === "binary" ? [this.#binaryRow(int16(-1))] : [];
    return Buffer.concat([...trailer, message(MessageType.copyDone)]);
  }

  #binaryRow(body: Uint8Array): Buffer {
    return message(MessageType.copyData, [...this.#unsentHeader.splice(0), body]);
  }

  #textRow(body: Buffer): Buffer {
    const { delimiter, nullText } = this.#options;
    const texts = new Reader(body)
      .values()
      .map((value) => (value === null ? nullText : this.#escape(value.toString())));
    return message(MessageType.copyData, [Buffer.from(`${texts.join(delimiter)}\n`)]);
  }

  #escape(text: string): string {
    const { format, delimiter, nullText } = this.#options;
    if (format === "csv") {
      const needsQuotes = text === nullText || text.includes(delimiter) || /["\r\n]|^\\\.$/.test(text);
      return needsQuotes ? `"${text.replaceAll('"', '""')}"` : text;
    }
    const escaped = text.replace(/[\b-\r\\]/g, (found) => `\\${ESCAPE_LETTERS[found.charCodeAt(0) - 8] ?? found}`);
    return escaped.replaceAll(delimiter, "\\$&");
  }
}
