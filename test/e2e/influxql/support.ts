import type { LocalClusterState } from "@ringtide/cli";
import { send, urlOf } from "../http/support.ts";

export type Cell = string | number | boolean | null;

export interface Series {
  readonly name?: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly columns: readonly string[];
  readonly values?: readonly (readonly Cell[])[];
  readonly partial?: true;
}

export interface Result {
  readonly statement_id: number;
  readonly series?: readonly Series[];
  readonly messages?: readonly { readonly level: string; readonly text: string }[];
  readonly partial?: true;
  readonly error?: string;
}

export interface QueryAnswer {
  readonly status: number;
  readonly text: string;
  /** Of all chunks. Empty if the request failed as a whole. */
  readonly results: readonly Result[];
  /** The error of the request, or of the statement that failed. */
  readonly error: string | undefined;
  /** The header Ringtide-Notes, or the empty string. */
  readonly notes: string;
}

type Strings = Readonly<Record<string, string>>;

/** A client for one database, of Ringtide or of InfluxDB. */
export class InfluxClient {
  readonly url: string;
  readonly database: string;
  readonly #headers: Strings;

  /** `server` is a cluster, whose first node is used, or a base URL. For `headers`, see `basic`. */
  constructor(server: LocalClusterState | string, database: string, headers: Strings = {}) {
    this.url = typeof server === "string" ? server : urlOf(server, "influx");
    this.database = database;
    this.#headers = headers;
  }

  /** Writes line protocol, by default with times in milliseconds. Throws unless all lines are written. */
  async write(lines: string | readonly string[], parameters: Strings = {}): Promise<void> {
    const query = new URLSearchParams({ db: this.database, precision: "ms", ...parameters });
    const body = typeof lines === "string" ? lines : lines.join("\n");
    const { status, text } = await send(`${this.url}/write?${query}`, body, this.#headers);
    if (status !== 204) throw new Error(`/write responded with ${status}: ${text}`);
  }

  /** Sends statements, by default with `epoch=ms`. */
  async ask(q: string, parameters: Strings = {}): Promise<QueryAnswer> {
    const form = new URLSearchParams({ db: this.database, epoch: "ms", q, ...parameters });
    const headers = { "content-type": "application/x-www-form-urlencoded", ...this.#headers };
    const response = await send(`${this.url}/query`, String(form), headers);
    const { status, text } = response;
    const lines = parameters["chunked"] === "true" ? text.split("\n").filter(Boolean) : [text];
    const objects = lines.map((line): { results?: Result[]; error?: string } => JSON.parse(line));
    const results = objects.flatMap((object) => object.results ?? []);
    const error = objects[0]?.error ?? results.find(({ error }) => error)?.error;
    return { status, text, results, error, notes: response.headers.get("ringtide-notes") ?? "" };
  }

  /** Returns the series of one statement. Throws if it fails. */
  async series(q: string, parameters: Strings = {}): Promise<readonly Series[]> {
    const { status, results, error } = await this.ask(q, parameters);
    if (error !== undefined) throw new Error(`${status} for ${q.slice(0, 200)}: ${error}`);
    return results.flatMap(({ series = [] }) => series);
  }

  /** Returns the rows of all series of one statement. Throws if it fails. */
  async rows(q: string, parameters: Strings = {}): Promise<readonly (readonly Cell[])[]> {
    return (await this.series(q, parameters)).flatMap(({ values = [] }) => values);
  }
}
