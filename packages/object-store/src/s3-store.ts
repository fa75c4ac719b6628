import { createHash } from "node:crypto";
import { type Clock, equalBytes, hasCode, type Random, RingtideError, utf8Bytes, utf8Text } from "@ringtide/common";
import { callHttp, type HttpCall, type HttpCallResponse } from "@ringtide/common/node/http";
import { AwsV4Signer } from "aws4fetch";
import { type BrowsableStore, type Content, checkedName, type StoredObject } from "./api.ts";
import { withAttempts } from "./attempts.ts";
import { elementIn, elementsIn, refusal, unanswered } from "./s3-answers.ts";
import type { S3Route } from "./s3-proxy.ts";

export interface S3Place {
  /** The URL without the bucket, such as https://s3.eu-central-1.amazonaws.com. */
  readonly endpoint: string;
  readonly region: string;
  readonly bucket: string;
  /** A key prefix, or "" for the whole bucket. */
  readonly folder: string;
}

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface S3Options {
  readonly clock: Clock;
  readonly random: Random;
  /** Called for each request, because temporary credentials expire. */
  readonly credentials: () => Promise<S3Credentials>;
  readonly route?: S3Route;
}

interface Call extends Pick<HttpCall, "wantedBytes"> {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The object's name. Undefined for requests about the bucket. */
  readonly name?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Error statuses that the caller handles. */
  readonly expected?: readonly number[];
  readonly signal?: AbortSignal | undefined;
}

interface Answer extends HttpCallResponse {
  /** An earlier attempt whose response was lost may have taken effect. */
  readonly isRepeat: boolean;
}

/** A multipart upload has at most 10,000 parts of at least 5 MiB each. */
const PART_BYTES = 8 * 1024 * 1024;
const MAX_PARTS = 10_000;
/** Web consoles and Hadoop on EMR represent a directory as an empty object with such a name. */
const FOLDER_MARKER = /(?:\/|_\$folder\$)$/;
const PARTIAL = 206;
const NOT_FOUND = 404;
const EXISTS = 412;
const BEYOND_END = 416;

/** Stores objects in a bucket of S3 or an S3-compatible server. */
export class S3Store implements BrowsableStore {
  readonly url: string;
  readonly #place: S3Place;
  readonly #options: S3Options;

  constructor(place: S3Place, options: S3Options) {
    this.url = `s3://${place.bucket}${place.folder === "" ? "" : `/${checkedName(place.folder)}`}`;
    this.#place = place;
    this.#options = options;
  }

  async read(name: string, offset: number, length: number, signal?: AbortSignal): Promise<Uint8Array | undefined> {
    const headers = { range: `bytes=${offset}-${offset + length - 1}` };
    const { status, bytes } = await this.#call({
      ...{ method: "GET", name, headers, wantedBytes: length, expected: [NOT_FOUND, BEYOND_END], signal },
    });
    if (status === BEYOND_END) return new Uint8Array();
    // A server may ignore the range, and send the whole object.
    const start = status === PARTIAL ? 0 : offset;
    return status === NOT_FOUND ? undefined : bytes.subarray(start, start + length);
  }

  async create(name: string, bytes: Uint8Array, signal?: AbortSignal): Promise<boolean> {
    const headers = { "if-none-match": "*" };
    const call = { method: "PUT", name, headers, body: bytes, expected: [EXISTS], signal } as const;
    const { status, isRepeat } = await this.#call(call);
    if (status !== EXISTS) return true;
    if (!isRepeat) return false;
    const there = await this.read(name, 0, bytes.length + 1, signal);
    return there !== undefined && equalBytes(there, bytes);
  }

  async put(name: string, content: Content, signal?: AbortSignal): Promise<void> {
    const { sizeBytes } = content;
    if (sizeBytes > PART_BYTES) return this.#putParts(name, content, signal);
    await this.#call({ method: "PUT", name, body: await content.read(0, sizeBytes), signal });
  }

  async #putParts(name: string, content: Content, signal: AbortSignal | undefined): Promise<void> {
    const { sizeBytes } = content;
    const begun = await this.#call({ method: "POST", name, query: { uploads: "" }, signal });
    const uploadId = elementIn(utf8Text(begun.bytes), "UploadId");
    if (uploadId === undefined)
      throw new RingtideError("UNSUPPORTED", `${this.url} does not support multipart uploads`);
    try {
      const partBytes = Math.max(PART_BYTES, Math.ceil(sizeBytes / MAX_PARTS));
      let parts = "";
      for (let at = 0, number = 1; at < sizeBytes; at += partBytes, number++) {
        const body = await content.read(at, Math.min(partBytes, sizeBytes - at));
        const query = { partNumber: String(number), uploadId };
        const { headers } = await this.#call({ method: "PUT", name, query, body, signal });
        parts += `<Part><PartNumber>${number}</PartNumber><ETag>${headers.etag}</ETag></Part>`;
      }
      await this.#complete(name, uploadId, parts, sizeBytes, signal);
    } catch (error) {
      // Abort, or the store keeps the parts invisibly. If this fails too, the original error is more useful.
      await this.#call({ method: "DELETE", name, query: { uploadId }, expected: [NOT_FOUND] }).catch(() => undefined);
      throw error;
    }
  }

  async #complete(name: string, uploadId: string, parts: string, sizeBytes: number, signal: AbortSignal | undefined) {
    const body = utf8Bytes(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
    const query = { uploadId };
    const { status, bytes, isRepeat } = await this.#call({
      ...{ method: "POST", name, query, body, expected: [NOT_FOUND], signal },
    });
    const xml = utf8Text(bytes);
    if (status !== NOT_FOUND && !xml.includes("<Error>")) return;
    // After a lost response, the upload may be gone because it completed.
    const isThere = isRepeat && (await this.read(name, sizeBytes - 1, 2, signal))?.length === 1;
    if (!isThere) throw refusal(`PUT ${this.url}/${name}`, status, xml);
  }

  async *list(folder: string, signal?: AbortSignal): AsyncGenerator<StoredObject> {
    const prefix = folder === "" ? this.#root : `${this.#root}${checkedName(folder)}/`;
    for await (const xml of this.#pages({ prefix }, signal))
      for (const object of elementsIn(xml, "Contents")) {
        const [key, sizeBytes] = [keyIn(object, "Key"), Number(elementIn(object, "Size"))];
        if (sizeBytes !== 0 || !FOLDER_MARKER.test(key)) yield { name: key.slice(this.#root.length), sizeBytes };
      }
  }

  async folders(signal?: AbortSignal): Promise<readonly string[]> {
    const found: string[] = [];
    for await (const xml of this.#pages({ prefix: this.#root, delimiter: "/" }, signal))
      for (const one of elementsIn(xml, "CommonPrefixes"))
        found.push(keyIn(one, "Prefix").slice(this.#root.length, -1));
    return found;
  }

  /** The prefix of all keys. */
  get #root(): string {
    return this.#place.folder === "" ? "" : `${this.#place.folder}/`;
  }

  async *#pages(wanted: Call["query"], signal: AbortSignal | undefined): AsyncGenerator<string> {
    const query = { "list-type": "2", "encoding-type": "url", ...wanted };
    for (let next: string | undefined = ""; next !== undefined; ) {
      const page: Readonly<Record<string, string>> = next === "" ? query : { ...query, "continuation-token": next };
      const xml = utf8Text((await this.#call({ method: "GET", query: page, signal })).bytes);
      yield xml;
      next = elementIn(xml, "NextContinuationToken");
    }
  }

  async remove(name: string, signal?: AbortSignal): Promise<void> {
    await this.#call({ method: "DELETE", name, expected: [NOT_FOUND], signal });
  }

  #call(call: Call): Promise<Answer> {
    const what = `${call.method} ${this.url}${call.name === undefined ? "" : `/${call.name}`}`;
    const { agent, text: route = "" } = this.#options.route ?? {};
    return withAttempts(this.#options, call.signal, async (isRepeat) => {
      const signed = await this.#signed(call);
      const answer = await callHttp({ ...signed, agent }).catch((error: unknown) => {
        throw unanswered(what + route, error);
      });
      const { status, bytes } = answer;
      if (status < 300) return { ...answer, isRepeat };
      const failure = refusal(agent === undefined ? what : what + route, status, utf8Text(bytes));
      // A missing object may be expected, but never a missing bucket.
      if (call.expected?.includes(status) === true && !hasCode(failure, "DISK_NOT_FOUND"))
        return { ...answer, isRepeat };
      throw failure;
    });
  }

  async #signed({ method, name, query, headers, body, wantedBytes, signal }: Call): Promise<HttpCall> {
    const { endpoint, region, bucket, folder } = this.#place;
    const key = [folder, name === undefined ? "" : checkedName(name)].filter((part) => part !== "").join("/");
    const url = new URL(`${endpoint}/${bucket}${name === undefined ? "" : `/${key}`}`);
    for (const [parameter, value] of Object.entries(query ?? {})) url.searchParams.set(parameter, value);
    const digest = createHash("sha256")
      .update(body ?? new Uint8Array())
      .digest("hex");
    // A bucket with Object Lock rejects objects and parts without Content-MD5.
    const checksum = body && { "content-md5": createHash("md5").update(body).digest("base64") };
    const signer = new AwsV4Signer({
      ...(await this.#options.credentials()),
      ...{ method, url: url.href, service: "s3", region },
      headers: { ...headers, ...checksum, "x-amz-content-sha256": digest },
    });
    const signed = await signer.sign();
    return { method, url: signed.url, headers: Object.fromEntries(signed.headers), body, wantedBytes, signal };
  }
}

function keyIn(xml: string, element: string): string {
  return decodeURIComponent((elementIn(xml, element) ?? "").replaceAll("+", " "));
}
