import { type Clock, equalBytes, hasCode, type Random, RingtideError, randomId, utf8Text } from "@ringtide/common";
import { callHttp, type HttpCall, type HttpCallResponse } from "@ringtide/common/node/http";
import { type BrowsableStore, type Content, checkedName, type StoredObject } from "./api.ts";
import { withAttempts } from "./attempts.ts";
import { exceptionIn, hdfsRefusal } from "./hdfs-answers.ts";
import { unanswered } from "./s3-answers.ts";

export interface HdfsPlace {
  /** The URL without the directory: hdfs://nameservice or hdfs://host. */
  readonly name: string;
  /** The HTTP addresses of the name nodes, such as http://host:9870. One of them is active. */
  readonly nameNodes: readonly string[];
  /** An absolute path. */
  readonly folder: string;
}

export interface HdfsOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Returns `user.name` or `delegation`. Called for each request, because tokens expire. */
  readonly identity: () => Promise<Parameters>;
}

type Parameters = Readonly<Record<string, string>>;

interface FileStatus {
  readonly pathSuffix: string;
  readonly type: "FILE" | "DIRECTORY";
  readonly length: number;
}

/** Without SYNC_BLOCK, data nodes acknowledge a file that a power failure can still lose. */
const CREATE = { op: "CREATE", overwrite: "true", createflag: "CREATE,SYNC_BLOCK" };

/**
 * Stores objects in HDFS through WebHDFS. `create` relies on a rename never overwriting its target. Requests go first
 * to the name node that last responded.
 */
export class HdfsStore implements BrowsableStore {
  readonly url: string;
  readonly #folder: string;
  readonly #options: HdfsOptions;
  #nameNodes: readonly string[];

  constructor({ name, nameNodes, folder }: HdfsPlace, options: HdfsOptions) {
    this.url = `${name}${folder}`;
    // The directory is part of every URL, where `%2e%2e` would escape from it and `?` would end the path.
    if (/[%?#]/.test(folder))
      throw new RingtideError("PATH_INVALID", `${this.url} has %, ? or # in a directory name: choose another path`);
    this.#folder = folder === "/" ? "" : folder;
    this.#nameNodes = nameNodes;
    this.#options = options;
  }

  async read(name: string, offset: number, length: number, signal?: AbortSignal): Promise<Uint8Array | undefined> {
    const path = this.#pathOf(name);
    const size = await this.#sizeOf(path, signal);
    if (size === undefined || offset >= size) return size === undefined ? undefined : new Uint8Array();
    const wantedBytes = Math.min(length, size - offset);
    const parameters = { op: "OPEN", offset: String(offset), length: String(wantedBytes) };
    const answer = await this.#call("GET", path, parameters, {
      signal,
      wantedBytes,
      expected: ["FileNotFoundException"],
    });
    return answer.status < 300 ? answer.bytes : undefined;
  }

  async #sizeOf(path: string, signal: AbortSignal | undefined): Promise<number | undefined> {
    const answer = await this.#call(
      "GET",
      path,
      { op: "GETFILESTATUS" },
      { signal, expected: ["FileNotFoundException"] },
    );
    if (answer.status >= 300) return undefined;
    return (JSON.parse(utf8Text(answer.bytes)) as { readonly FileStatus: FileStatus }).FileStatus.length;
  }

  async create(name: string, bytes: Uint8Array, signal?: AbortSignal): Promise<boolean> {
    const path = this.#pathOf(name);
    const content = { sizeBytes: bytes.length, read: async (at: number, end: number) => bytes.subarray(at, at + end) };
    const part = await this.#write(path, content, signal);
    if (await this.#rename(part, path, signal)) return true;
    // An earlier attempt whose response was lost may have renamed the file.
    const there = await this.read(name, 0, bytes.length + 1, signal);
    await this.#delete(part, signal);
    return there !== undefined && equalBytes(there, bytes);
  }

  async put(name: string, content: Content, signal?: AbortSignal): Promise<void> {
    const path = this.#pathOf(name);
    const part = await this.#write(path, content, signal);
    if (await this.#rename(part, path, signal)) return;
    await this.#delete(path, signal);
    if (!(await this.#rename(part, path, signal)) && (await this.#sizeOf(path, signal)) !== content.sizeBytes)
      throw new RingtideError("DISK_IO", `${this.url}/${name} cannot be replaced`);
  }

  async #write(path: string, content: Content, signal: AbortSignal | undefined): Promise<string> {
    const part = `${path}.${randomId(this.#options.random).toString(36)}.part`;
    try {
      await this.#call("PUT", part, CREATE, { signal, body: content });
      return part;
    } catch (error) {
      // If the cleanup fails too, the original error is more useful.
      await this.#delete(part, undefined).catch(() => undefined);
      throw error;
    }
  }

  async #rename(from: string, to: string, signal: AbortSignal | undefined): Promise<boolean> {
    const answer = await this.#call("PUT", from, { op: "RENAME", destination: to }, { signal });
    return (JSON.parse(utf8Text(answer.bytes)) as { readonly boolean: boolean }).boolean;
  }

  async #delete(path: string, signal: AbortSignal | undefined): Promise<void> {
    await this.#call("DELETE", path, { op: "DELETE" }, { signal });
  }

  async *list(folder: string, signal?: AbortSignal): AsyncGenerator<StoredObject> {
    yield* this.#list(folder === "" ? folder : checkedName(folder), signal);
  }

  async *#list(folder: string, signal: AbortSignal | undefined): AsyncGenerator<StoredObject> {
    for await (const { pathSuffix, type, length } of this.#entries(folder, signal)) {
      const name = folder === "" ? pathSuffix : `${folder}/${pathSuffix}`;
      if (type === "DIRECTORY") yield* this.#list(name, signal);
      else yield { name, sizeBytes: length };
    }
  }

  async folders(signal?: AbortSignal): Promise<readonly string[]> {
    const entries = await Array.fromAsync(this.#entries("", signal));
    return entries.flatMap(({ pathSuffix, type }) => (type === "DIRECTORY" ? [pathSuffix] : []));
  }

  async *#entries(folder: string, signal: AbortSignal | undefined): AsyncGenerator<FileStatus> {
    // Other programs may have created directories with any name.
    const encoded = folder.replaceAll(/[^\w=./-]+/g, encodeURIComponent);
    const path = folder === "" ? this.#folder || "/" : `${this.#folder}/${encoded}`;
    for (let startAfter: string | undefined = ""; startAfter !== undefined; ) {
      const parameters: Parameters = { op: "LISTSTATUS_BATCH", ...(startAfter !== "" && { startAfter }) };
      const answer = await this.#call("GET", path, parameters, { signal, expected: ["FileNotFoundException"] });
      if (answer.status >= 300) return;
      const { DirectoryListing } = JSON.parse(utf8Text(answer.bytes)) as {
        readonly DirectoryListing: {
          readonly partialListing: { readonly FileStatuses: { readonly FileStatus: readonly FileStatus[] } };
          readonly remainingEntries: number;
        };
      };
      const found = DirectoryListing.partialListing.FileStatuses.FileStatus;
      yield* found;
      startAfter = DirectoryListing.remainingEntries > 0 ? found.at(-1)?.pathSuffix : undefined;
    }
  }

  async remove(name: string, signal?: AbortSignal): Promise<void> {
    await this.#delete(this.#pathOf(name), signal);
  }

  #pathOf(name: string): string {
    return `${this.#folder}/${checkedName(name)}`;
  }

  #call(method: string, path: string, parameters: Parameters, options: CallOptions): Promise<HttpCallResponse> {
    return withAttempts(this.#options, options.signal, () => this.#once(method, path, parameters, options));
  }

  /** Tries each name node in turn. The name node redirects data transfers to a data node. */
  async #once(method: string, path: string, parameters: Parameters, options: CallOptions) {
    const { signal, expected = [] } = options;
    const identity = await this.#options.identity();
    let failure: RingtideError | undefined;
    for (const nameNode of this.#nameNodes) {
      const what = `${parameters["op"]} ${nameNode}${path}`;
      const url = new URL(`${nameNode}/webhdfs/v1${path}`);
      for (const [name, value] of Object.entries({ ...identity, ...parameters })) url.searchParams.set(name, value);
      try {
        const answer = await callRedirected(method, url, options);
        if (answer.status < 300 || expected.includes(exceptionIn(answer).exception ?? "")) {
          this.#nameNodes = [nameNode, ...this.#nameNodes.filter((one) => one !== nameNode)];
          return answer;
        }
        failure = hdfsRefusal(what, answer);
      } catch (error) {
        signal?.throwIfAborted();
        failure = hasCode(error, "CONFIG_INVALID_VALUE") ? error : unanswered(what, error);
      }
      if (!failure.spec.retryable) throw failure;
    }
    throw failure ?? new RingtideError("CONFIG_INVALID_VALUE", `no name node is configured for ${this.url}`);
  }
}

async function callRedirected(method: string, url: URL, options: CallOptions): Promise<HttpCallResponse> {
  const { body, wantedBytes, signal } = options;
  const first = await callHttp({ method, url, headers: {}, wantedBytes, signal });
  const { location } = first.headers;
  if (first.status !== 307 || location === undefined) return first;
  const target = new URL(location);
  if (url.protocol === "https:" && target.protocol !== "https:")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${url.origin} redirects to ${target.origin}, which would receive the data and the token without TLS: set dfs.http.policy on the data nodes too`,
    );
  const headers = { "content-type": "application/octet-stream" };
  return callHttp({ method, url: target, headers, body, wantedBytes, signal });
}

interface CallOptions extends Pick<HttpCall, "wantedBytes"> {
  readonly signal: AbortSignal | undefined;
  readonly body?: Content;
  /** Exceptions that the caller handles. */
  readonly expected?: readonly string[];
}
