import type { IncomingMessage } from "node:http";
import {
  assert,
  bytesText,
  type Clock,
  Deadline,
  hasCode,
  markedEncodingOf,
  RingtideError,
  within,
} from "@ringtide/common";
import type { BodyBudget } from "./body-budget.ts";
import { gunzipped } from "./gzip.ts";
import type { DisconnectProbe } from "./half-close.ts";
import { JsonShape, parseJson } from "./json.ts";
import { LINGER_MS, MEMORY_WAIT_MS, MIN_TIMEOUT_MS, STALL_MS, STREAM_WINDOW_BYTES } from "./limits.ts";
import type { HttpRequest, MemoryWait, Method } from "./route.ts";
import type { Target } from "./target.ts";
import { ClientWait } from "./wait.ts";

/** Removes a byte order mark. */
const UTF8 = new TextDecoder("utf-8", { fatal: true });

/** Created once, because every request with a body ends with this error and its stack trace is of no use. */
const ANSWERED = new RingtideError("NET_CLOSED", "the request was answered before its body was read");

interface RequestParts {
  readonly clock: Clock;
  readonly budget: BodyBudget;
  readonly probe: DisconnectProbe;
  /** Sends `100 Continue`, if the client waits for it. */
  readonly invite: (() => void) | undefined;
}

/** A request as routes see it, over Node's message. */
export class IncomingRequest implements HttpRequest {
  readonly method: Method;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly from: string;
  readonly isTls: boolean;
  readonly #message: IncomingMessage;
  readonly #authority: string | undefined;
  readonly #parts: RequestParts;
  readonly #abort = new AbortController();
  #abandoned: AbortSignal | undefined;
  #wait: ClientWait;
  #isRead = false;
  #isReleased = false;
  #bufferedBytes = 0;
  #user = "";

  constructor(message: IncomingMessage, target: Target, parts: RequestParts) {
    const { method, socket } = message;
    this.method = method === "POST" ? "POST" : "GET";
    this.path = target.path;
    this.query = target.query;
    this.#authority = target.authority;
    this.from = `${socket.remoteAddress ?? "unknown"}:${socket.remotePort ?? 0}`;
    this.isTls = "encrypted" in socket;
    this.#message = message;
    this.#parts = parts;
    this.#wait = new ClientWait(parts.clock);
  }

  /** The user who is charged for the body. It is empty for a body that the login itself reads. */
  get user(): string {
    return this.#user;
  }

  noteLogIn(user: string): void {
    if (!this.#isRead) this.#user = user;
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  abandoned(isOverloaded: boolean): AbortSignal {
    if (this.#abandoned !== undefined) return this.#abandoned;
    const { clock, probe } = this.#parts;
    if (isOverloaded) {
      probe.start();
      return this.signal;
    }
    const grace = new Deadline(clock, MIN_TIMEOUT_MS);
    const controller = new AbortController();
    probe.start(MIN_TIMEOUT_MS);
    this.signal.addEventListener("abort", () => {
      if (grace.isOver) controller.abort(this.signal.reason);
    });
    this.#abandoned = controller.signal;
    return controller.signal;
  }

  /** True if the client has not sent all of its body yet. */
  get isIncomplete(): boolean {
    return this.#hasBody && !this.#message.complete;
  }

  get #hasBody(): boolean {
    return this.header("transfer-encoding") !== undefined || Number(this.header("content-length")) > 0;
  }

  header(name: string): string | undefined {
    if (name === "host" && this.#authority !== undefined) return this.#authority;
    const value = this.#message.headers[name];
    return Array.isArray(value) ? value.join(", ") : value;
  }

  /** Returns undefined for an encoding that no route takes. */
  get encoding(): "identity" | "gzip" | "snappy" | undefined {
    const encoding = this.header("content-encoding")?.toLowerCase() || "identity";
    if (encoding === "identity" || encoding === "snappy") return encoding;
    return encoding === "gzip" || encoding === "x-gzip" ? "gzip" : undefined;
  }

  chunks(waitForMemory: MemoryWait = (memory) => memory): AsyncGenerator<Uint8Array> {
    return this.#streamed(waitForMemory, true);
  }

  binaryChunks(): AsyncGenerator<Uint8Array> {
    return this.#streamed((memory) => memory, false);
  }

  async *#streamed(waitForMemory: MemoryWait, isText: boolean): AsyncGenerator<Uint8Array> {
    for await (const chunk of this.#decoded(isText)) {
      const bytes = Math.min(chunk.length, STREAM_WINDOW_BYTES - this.#bufferedBytes);
      if (!this.#tryHoldStreamed(bytes)) await waitForMemory(this.#holdStreamed(bytes));
      yield chunk;
    }
  }

  keepOnly(bytes: number): void {
    if (bytes >= this.#bufferedBytes) return;
    this.#parts.budget.give(this, this.#bufferedBytes - bytes);
    this.#bufferedBytes = bytes;
  }

  async bytes(maxBytes: number): Promise<Uint8Array> {
    return await this.#whole(maxBytes, false, undefined);
  }

  text(maxBytes: number): Promise<string> {
    return this.#text(maxBytes, undefined);
  }

  async json(maxBytes: number): Promise<unknown> {
    return parseJson(await this.#text(maxBytes, new JsonShape()));
  }

  /** Call when the response will not be completed. */
  abort(): void {
    const error = new RingtideError("NET_CLOSED", "the connection closed before the request was answered");
    this.#wait.fail(error);
    this.#abort.abort(error);
  }

  /** Call when the route has answered. It can read no more, and its bytes no longer count against the node's limit. */
  release(): void {
    this.#isReleased = true;
    if (this.#isRead) this.#wait.fail(ANSWERED);
    this.keepOnly(0);
  }

  /** Discards the rest of the body, until it ends, stalls or has taken `LINGER_MS`. */
  async discard(): Promise<void> {
    const { clock } = this.#parts;
    const untilMs = clock.monotonicMs() + LINGER_MS;
    if (this.signal.aborted) return;
    this.#wait = new ClientWait(clock);
    this.#message.on("readable", this.#wait.wake);
    try {
      while (clock.monotonicMs() < untilMs && (await this.#receive()) !== undefined);
    } catch (error) {
      if (!hasCode(error, "NET_TIMEOUT", "NET_CLOSED")) throw error;
    }
  }

  async #text(maxBytes: number, shape: JsonShape | undefined): Promise<string> {
    // Clients of InfluxDB post their queries in the URL, and waiting for an empty body costs a part of a small query.
    if (!this.#hasBody && this.encoding === "identity") return "";
    const whole = this.#whole(maxBytes, true, shape);
    const bytes = whole instanceof Promise ? await whole : whole;
    try {
      return UTF8.decode(bytes);
    } catch {
      throw new RingtideError("REQUEST_INVALID", "the body is not valid UTF-8: convert it to that encoding");
    }
  }

  /** A short body usually arrives with its head, and then needs no stream. */
  #whole(maxBytes: number, isText: boolean, shape: JsonShape | undefined): Uint8Array | Promise<Uint8Array> {
    const isPlain = this.encoding !== "gzip";
    if (isPlain && Number(this.header("content-length")) > maxBytes) throw tooLong(maxBytes);
    const keep = (chunk: Uint8Array): Uint8Array => {
      if (this.#bufferedBytes + chunk.length > maxBytes) throw tooLong(maxBytes);
      shape?.check(chunk);
      this.keepAlso(chunk.length);
      return chunk;
    };
    if (!isPlain || !this.#message.complete) return joinChunks(this.#decoded(isText), keep);
    this.#beginRead();
    const chunks = [(this.#message.read() as Uint8Array | null) ?? Buffer.alloc(0)];
    // From Node.js 26 on, `read` returns one chunk at a time.
    while (this.#message.readableLength > 0) chunks.push(this.#message.read() as Uint8Array);
    const body = Buffer.concat(chunks);
    if (isText) checkStartOfText(body);
    return keep(body);
  }

  keepAlso(bytes: number): void {
    if (this.#isReleased) throw ANSWERED;
    if (bytes === 0) return;
    this.#parts.budget.take(this, bytes, this.#bufferedBytes);
    this.#bufferedBytes += bytes;
  }

  #tryHoldStreamed(bytes: number): boolean {
    if (this.#isReleased) throw ANSWERED;
    const declaredBytes = Number(this.header("content-length") ?? 0);
    if (bytes > 0 && !this.#parts.budget.takeStreamed(this, bytes, this.#bufferedBytes, declaredBytes)) return false;
    this.#bufferedBytes += bytes;
    return true;
  }

  /** The socket is not read while this waits for memory, so TCP slows the sender down. */
  async #holdStreamed(bytes: number): Promise<void> {
    const { budget, clock } = this.#parts;
    const hold = async (): Promise<void> => {
      do {
        await budget.released;
        this.signal.throwIfAborted();
      } while (!this.#tryHoldStreamed(bytes));
    };
    await within(hold(), clock, MEMORY_WAIT_MS, () => budget.overloaded());
  }

  #beginRead(): void {
    assert(!this.#isRead, "the body of a request is read only once");
    this.#isRead = true;
    if (!this.#isReleased) this.#parts.invite?.();
  }

  #decoded(isText: boolean): AsyncIterable<Uint8Array> {
    this.#beginRead();
    this.#message.on("readable", this.#wait.wake);
    return this.encoding === "gzip" ? gunzipped(() => this.#next()) : this.#plain(isText);
  }

  async *#plain(isText: boolean): AsyncGenerator<Uint8Array> {
    let chunk = await this.#next();
    if (isText && chunk !== undefined) checkStartOfText(chunk);
    for (; chunk !== undefined; chunk = await this.#next()) yield chunk;
  }

  #next(): Promise<Uint8Array | undefined> {
    return this.#isReleased ? Promise.reject(ANSWERED) : this.#receive();
  }

  async #receive(): Promise<Uint8Array | undefined> {
    for (;;) {
      const chunk = this.#message.read() as Uint8Array | null;
      if (chunk !== null) return chunk;
      if (this.#message.complete && this.#message.readableLength === 0) return undefined;
      await this.#wait.next(STALL_MS, "the body is incomplete: the client has sent nothing");
    }
  }
}

async function joinChunks(
  chunks: AsyncIterable<Uint8Array>,
  keep: (chunk: Uint8Array) => Uint8Array,
): Promise<Uint8Array> {
  const kept: Uint8Array[] = [];
  for await (const chunk of chunks) kept.push(keep(chunk));
  return Buffer.concat(kept);
}

function checkStartOfText(start: Uint8Array): void {
  if (start[0] === 0x1f && start[1] === 0x8b)
    throw new RingtideError("REQUEST_INVALID", "the body is compressed: send the header Content-Encoding: gzip");
  // Windows PowerShell saves files as UTF-16 by default.
  if (markedEncodingOf(start)?.startsWith("utf-16") === true)
    throw new RingtideError("REQUEST_INVALID", "the body is UTF-16: convert it to UTF-8");
}

function tooLong(maxBytes: number): RingtideError {
  return new RingtideError("TABLET_TOO_LARGE", `the body is longer than ${bytesText(maxBytes)}: send smaller requests`);
}
