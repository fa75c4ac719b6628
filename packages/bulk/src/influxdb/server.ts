import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { asRingtideError, type ErrorCode, hasCode, type Precision, RingtideError, sleep } from "@ringtide/common";
import { type Credentials, holdingClock, type ToolTls } from "@ringtide/common/node";

/** An array holds the digits of a whole number that a double might round. `String` and `Number` convert it. */
export type Cell = string | number | boolean | null | readonly [digits: string];

export interface Series {
  readonly name?: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly columns: readonly string[];
  readonly values?: readonly (readonly Cell[])[];
}

/** The cells of a row as text, by column, and the name of its series. Columns that were not required may be absent. */
type Row<Column extends string> = Readonly<Record<Column | "seriesName", string> & Partial<Record<string, string>>>;

interface Chunk {
  readonly error?: string;
  readonly results?: readonly {
    readonly series?: readonly Series[];
    readonly error?: string;
    readonly messages?: readonly { readonly text: string }[];
  }[];
}

interface ServerOptions {
  readonly product: "InfluxDB" | "Ringtide";
  readonly url: URL;
  readonly credentials: Credentials | undefined;
  readonly tls: ToolTls;
  /** What to add to the message of an error, such as the flag that corrects it. */
  readonly advice: Readonly<Partial<Record<ErrorCode, string>>>;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

const IDLE_TIMEOUT_MS = 600_000;
const RETRY_DELAYS_MS = [100, 1000, 2000, 4000, 8000, 15_000, 30_000, 30_000, 30_000];
const MAX_CHUNK_LENGTH = 256 * 1024 * 1024;
const MAX_MESSAGE_LENGTH = 500;
const STRING_OR_LONG_INTEGER = /"[^"\\]*(?:\\.[^"\\]*)*"|[[,]-?\d{16,}(?=[,\]])/g;
/** InfluxDB escapes U+FFFD only where it stands for an invalid byte. */
const REPLACED_BYTE = /(?<!\\)(?:\\\\)*\\ufffd/;
const STATUS_CODES: Readonly<Record<number, ErrorCode>> = {
  400: "REQUEST_INVALID",
  401: "UNAUTHENTICATED",
  403: "NO_PERMISSION",
  429: "OVERLOADED",
  500: "INTERNAL",
  502: "OVERLOADED",
  503: "OVERLOADED",
  504: "OVERLOADED",
};

/** Quotes a name for InfluxQL. */
export function identifier(name: string): string {
  return `"${name.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

/** A client of InfluxDB's HTTP API, which both sides of an import serve. A failed statement throws REQUEST_INVALID. */
export class Server {
  /** The number of chunks in which the server has replaced bytes that are not UTF-8. */
  chunksWithInvalidText = 0;
  readonly #options: ServerOptions;
  /** The URL without credentials, so that messages can show it. */
  readonly #base: string;
  #hasResponded = false;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.#base = options.url.origin + options.url.pathname.replace(/\/$/, "");
  }

  /** Streams a result, without retries. Chunked results are also exempt from InfluxDB's max-row-limit. */
  async *stream(
    statement: string,
    database: string,
    chunkRows = 1000,
    warn?: (text: string) => void,
  ): AsyncGenerator<Series> {
    const parameters = new URLSearchParams({ db: database, epoch: "ns", chunked: "true", chunk_size: `${chunkRows}` });
    let isEmpty = true;
    for await (const line of this.#post(`/query?${parameters}`, new URLSearchParams({ q: statement }))) {
      const { results, error = results?.[0]?.error } = parseJson<Chunk>(withExactIntegers(line)) ?? {};
      if (error !== undefined)
        throw this.#error(error.includes("max-concurrent-queries") ? "OVERLOADED" : "REQUEST_INVALID", error);
      // InfluxDB reports a value that JSON cannot express in plain text.
      if (results === undefined)
        throw this.#error("REQUEST_INVALID", `the response is not an InfluxQL result: ${line}`);
      if (line.includes("\\ufffd") && REPLACED_BYTE.test(line)) this.chunksWithInvalidText++;
      isEmpty = false;
      for (const { text } of results[0]?.messages ?? []) warn?.(text);
      yield* results[0]?.series ?? [];
    }
    if (isEmpty) throw this.#error("REQUEST_INVALID", "the response is empty");
  }

  series(statement: string, database = ""): Promise<readonly Series[]> {
    return this.withRetries(() => Array.fromAsync(this.stream(statement, database)));
  }

  /** Runs a statement that returns no rows, and passes on its warnings. */
  async execute(statement: string, warn: (text: string) => void): Promise<void> {
    await this.withRetries(() => Array.fromAsync(this.stream(statement, "", undefined, warn)));
  }

  /** Returns the named columns of all series. Their positions differ between versions of InfluxDB. */
  async rows<Column extends string>(
    statement: string,
    required: readonly Column[],
    database = "",
  ): Promise<readonly Row<Column>[]> {
    return (await this.series(statement, database)).flatMap(({ name = "", columns, values = [] }) => {
      const missing = values.length === 0 ? undefined : required.find((column) => !columns.includes(column));
      if (missing !== undefined)
        throw this.#error("REQUEST_INVALID", `${statement} returned no column ${missing}, only ${columns.join(", ")}`);
      return values.map((row) => {
        const cells = Object.fromEntries(columns.map((column, i) => [column, String(row[i])]));
        return { ...cells, seriesName: name } as Row<Column>;
      });
    });
  }

  async column<Column extends string>(statement: string, column: Column, database = ""): Promise<readonly string[]> {
    return (await this.rows(statement, [column], database)).map((row) => row[column]);
  }

  async write(database: string, policy: string, lines: string): Promise<void> {
    const path = `/write?${new URLSearchParams({ db: database, rp: policy, precision: "ns" })}`;
    await this.withRetries(() => Array.fromAsync(this.#post(path, lines)));
  }

  /** Fails unless the server is Ringtide, so that swapped addresses cannot cause writes to InfluxDB. */
  async precision(): Promise<Precision> {
    const [header = ""] = await this.withRetries(() => Array.fromAsync(this.#post("/sql?format=json", "SHOW VERSION")));
    const precision = parseJson<{ readonly precision?: Precision }>(header)?.precision;
    if (precision === undefined) throw this.#error("UNSUPPORTED", "the response is not an SQL result");
    return precision;
  }

  /** Repeats `work` while this server is unavailable. A server that has never responded probably has another address. */
  async withRetries<T>(work: () => Promise<T>): Promise<T> {
    const { product, signal, say } = this.#options;
    for (const delayMs of RETRY_DELAYS_MS) {
      try {
        return await work();
      } catch (error) {
        const { code, message, details } = asRingtideError(error);
        const isTransient = code === "OVERLOADED" || (code === "NET_UNREACHABLE" && this.#hasResponded);
        if (!isTransient || details?.["product"] !== product) throw error;
        if (delayMs >= 1000) say(`${message}; retrying in ${delayMs / 1000} s`);
        await sleep(holdingClock, delayMs, signal);
      }
    }
    return work();
  }

  /** Yields the lines of a successful response. */
  async *#post(path: string, body: string | URLSearchParams): AsyncGenerator<string> {
    try {
      const response = await this.#send(path, body);
      const { statusCode = 0 } = response;
      this.#hasResponded = true;
      if (statusCode < 300) return yield* linesOf(response);
      const { value: line = "" } = await linesOf(response).next();
      response.destroy();
      const { error = line } = parseJson<{ readonly error?: string | { readonly message: string } }>(line) ?? {};
      const reason = typeof error === "string" ? error : error.message;
      throw this.#error(STATUS_CODES[statusCode] ?? "UNSUPPORTED", `status ${statusCode}: ${reason}`);
    } catch (error) {
      this.#options.signal.throwIfAborted();
      if (error instanceof RingtideError) throw error;
      const { code = "", message } = error as NodeJS.ErrnoException;
      throw this.#error(/CERT|TLS|SSL|SIGNATURE|EPROTO/.test(code) ? "TLS_FAILED" : "NET_UNREACHABLE", message || code);
    }
  }

  #send(path: string, body: string | URLSearchParams): Promise<IncomingMessage> {
    const { url, credentials, tls, signal } = this.#options;
    return new Promise((resolve, reject) => {
      const request = (url.protocol === "https:" ? httpsRequest : httpRequest)(this.#base + path, {
        method: "POST",
        headers: { "content-type": typeof body === "string" ? "text/plain" : "application/x-www-form-urlencoded" },
        auth: credentials && `${credentials.user}:${credentials.password}`,
        ca: tls?.authorities,
        rejectUnauthorized: tls?.isUnverified !== true,
        signal,
      });
      request.setTimeout(IDLE_TIMEOUT_MS, () => request.destroy(new Error("the request timed out")));
      request.on("response", resolve).on("error", reject).end(String(body));
    });
  }

  #error(code: ErrorCode, reason: string): RingtideError {
    const { product, advice } = this.#options;
    const message = `${product} at ${this.#base}: ${reason.split("\n", 1)[0]?.slice(0, MAX_MESSAGE_LENGTH)}`;
    return new RingtideError(code, advice[code] ? `${message}; ${advice[code]}` : message, { details: { product } });
  }
}

/** Returns the message of a failed statement or a partial write. Rethrows other errors, which end the import. */
export function refusalOf(error: unknown): string {
  if (!hasCode(error, "REQUEST_INVALID")) throw error;
  return asRingtideError(error).message;
}

async function* linesOf(response: IncomingMessage): AsyncGenerator<string, undefined> {
  let rest = "";
  for await (const text of response.setEncoding("utf8") as AsyncIterable<string>) {
    const lines = text.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    if (rest.length > MAX_CHUNK_LENGTH) throw new RingtideError("REQUEST_INVALID", "a chunk exceeds the size limit");
    yield* lines.filter((line) => line !== "");
  }
  if (rest !== "") yield rest;
}

/** Rewrites long integers as described at `Cell`. A reviver would cost a call for every value. */
function withExactIntegers(json: string): string {
  return json.replace(STRING_OR_LONG_INTEGER, (text) => (text[0] === '"' ? text : `${text[0]}["${text.slice(1)}"]`));
}

function parseJson<T>(text: string): T | undefined {
  try {
    return JSON.parse(text) as T;
  } catch {
    return undefined;
  }
}
