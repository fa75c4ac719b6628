import { int16, message, messageEnd } from "./messages.ts";
import { Reader } from "./reader.ts";

export interface CopyOptions {
  readonly format: "text" | "csv" | "binary";
  readonly header: boolean;
  readonly delimiter: string;
}

const BINARY_HEADER = Buffer.from("PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0", "latin1");
/** The escapes of the characters 8 to 13. */
const ESCAPE_LETTERS = "btnvfr";

/** Converts DataRow messages into the messages of COPY TO STDOUT. */
export function copyEncoder(options: CopyOptions, names: readonly string[]) {
  const isBinary = options.format === "binary";
  // Clients expect the binary header in the same message as the first row.
  const unsentHeader = isBinary ? [BINARY_HEADER] : [];
  const data = (bytes: Uint8Array): Buffer => message("d", [...unsentHeader.splice(0), bytes]); // CopyData
  const line = (values: readonly (Buffer | string | null)[]): Buffer =>
    data(Buffer.from(`${values.map((value) => escaped(value?.toString(), options)).join(options.delimiter)}\n`));
  const formats = [Uint8Array.of(Number(isBinary)), int16(names.length), ...names.map(() => int16(Number(isBinary)))];
  return {
    start: Buffer.concat([message("H", formats), ...(options.header ? [line(names)] : [])]), // CopyOutResponse
    rows: (dataRows: Buffer): Buffer => {
      const messages: Buffer[] = [];
      for (let offset = 0; offset < dataRows.length; offset = messageEnd(dataRows, offset)) {
        const body = dataRows.subarray(offset + 5, messageEnd(dataRows, offset));
        messages.push(isBinary ? data(body) : line(new Reader(body).values()));
      }
      return Buffer.concat(messages);
    },
    end: (): Buffer => Buffer.concat([...(isBinary ? [data(int16(-1))] : []), message("c")]), // CopyDone
  };
}

function escaped(text: string | undefined, { format, delimiter }: CopyOptions): string {
  if (text === undefined) return format === "csv" ? "" : "\\N";
  if (format === "csv")
    return text.includes(delimiter) || /["\r\n]|^(\\\.)?$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  const printable = text.replace(/[\b-\r\\]/g, (found) => `\\${ESCAPE_LETTERS[found.charCodeAt(0) - 8] ?? found}`);
  return printable.replaceAll(delimiter, "\\$&");
}
