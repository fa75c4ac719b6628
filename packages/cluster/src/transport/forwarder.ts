import {
  ByteReader,
  ByteWriter,
  type Clock,
  type ErrorCode,
  type GroupNumber,
  hasCode,
  type MessageStream,
  msText,
  RingtideError,
  type Timer,
} from "@ringtide/common";
import { encodeCommand, type SharedInserts } from "@ringtide/engine";
import { decodeMessage, encodeMessage, ForwardRequest, ForwardResponse, type Init } from "@ringtide/proto";
import { type KnownPath, PathReceiver, PathSender, type PathUpdate } from "@ringtide/tsfile";
import { type Applied, type GroupRequest, RequestKind, requestKindOf } from "../base/request.ts";
import { errorFromWire, errorToWire } from "./error-wire.ts";

interface Pending {
  readonly stream: MessageStream;
  readonly group: GroupNumber;
  /** The request takes effect only once, however often it is sent. */
  readonly isOnce: boolean;
  readonly resolve: (applied: Applied) => void;
  readonly reject: (error: Error) => void;
  readonly timer: Timer;
}

/** The numbers of paths are valid only on one stream. */
interface OpenStream {
  readonly stream: MessageStream;
  readonly paths: PathSender;
}

/** Limits per peer on unanswered requests and on unsent bytes. Above either, writes are rejected. */
const MAX_PENDING = 4096;
const MAX_QUEUED_BYTES = 64 * 1024 * 1024;

/** Forwards requests to one peer over a single stream, and matches the responses to them. */
export class Forwarder {
  readonly #open: () => MessageStream;
  readonly #clock: Clock;
  readonly #pending = new Map<number, Pending>();
  #current: OpenStream | undefined;
  /** The streams that `renew` has replaced, until their last request has ended. */
  readonly #replaced = new Set<MessageStream>();
  #nextId = 1;

  constructor(open: () => MessageStream, clock: Clock) {
    this.#open = open;
    this.#clock = clock;
  }

  /** Rejects with the leader's error, or NET_TIMEOUT, NET_CLOSED (outcome unknown), NET_UNREACHABLE, OVERLOADED. */
  send(request: GroupRequest, timeoutMs: number, isOnce = false): Promise<Applied> {
    return this.#send(request.group, timeoutMs, isOnce, () => request);
  }

  /** Like `send`, for a shared entry. `numberedBytes` limits the paths that the stream numbers. Undefined numbers none. */
  sendShared(
    group: GroupNumber,
    shared: SharedInserts,
    numberedBytes: number | undefined,
    timeoutMs: number,
  ): Promise<Applied> {
    return this.#send(group, timeoutMs, true, (paths) => {
      const inserts = shared.inserts.map((insert) => {
        const { batch } = insert;
        if (numberedBytes === undefined) return insert;
        return { ...insert, batch: batch.withDevices(paths.numbersOf(batch, numberedBytes)) };
      });
      const payload = encodeCommand(undefined, { kind: "insertBatches", inserts }, shared.epoch);
      const request = { group, kind: RequestKind.WRITE, payload };
      return numberedBytes === undefined ? request : { ...request, pathUpdate: encodeUpdate(paths.takeUpdate()) };
    });
  }

  /** `build` is called only if its request is then written to the stream. */
  #send(
    group: GroupNumber,
    timeoutMs: number,
    isOnce: boolean,
    build: (paths: PathSender) => Init<ForwardRequest>,
  ): Promise<Applied> {
    if (this.#pending.size >= MAX_PENDING) {
      return Promise.reject(new RingtideError("OVERLOADED", `${MAX_PENDING} writes are waiting for the leader`));
    }
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      const { stream, paths } = this.#ensureStream();
      const { queuedBytes } = stream;
      if (queuedBytes > MAX_QUEUED_BYTES)
        throw new RingtideError("OVERLOADED", `${queuedBytes} bytes of writes are already queued for the leader`);
      const message = encodeMessage(ForwardRequest, { id, ...build(paths) });
      const timer = this.#clock.setTimer(timeoutMs, () => {
        this.#remove(id);
        reject(new RingtideError("NET_TIMEOUT", `the leader did not answer a write within ${msText(timeoutMs)}`));
      });
      this.#pending.set(id, { stream, group, isOnce, resolve, reject, timer });
      stream.write(message);
    });
  }

  #ensureStream(): OpenStream {
    if (this.#current !== undefined) return this.#current;
    const stream = this.#open();
    const opened = { stream, paths: new PathSender() };
    this.#current = opened;
    stream.onMessage((message) => this.#answer(decodeMessage(ForwardResponse, message, "forward response")));
    stream.onClose((error) => {
      if (this.#current === opened) this.#current = undefined;
      this.#replaced.delete(stream);
      this.#fail(streamLost(error), (pending) => pending.stream === stream);
    });
    return opened;
  }

  /** Sends further requests on a new stream. Pending ones get their responses on the old one. */
  renew(): void {
    if (this.#current !== undefined) this.#replaced.add(this.#current.stream);
    this.#current = undefined;
    this.#closeReplaced();
  }

  #remove(id: number): void {
    this.#pending.get(id)?.timer.cancel();
    this.#pending.delete(id);
    if (this.#replaced.size > 0) this.#closeReplaced();
  }

  #closeReplaced(): void {
    for (const stream of this.#replaced) {
      if (this.#pending.values().some((pending) => pending.stream === stream)) continue;
      this.#replaced.delete(stream);
      stream.close();
    }
  }

  #answer(response: ForwardResponse): void {
    const pending = this.#pending.get(response.id);
    if (pending === undefined) return; // already timed out
    this.#remove(response.id);
    const { index, affected, declined, report } = response;
    if (response.errorCode !== "") pending.reject(errorFromWire(response));
    else if (report !== "") pending.resolve({ index, affected, report });
    else pending.resolve(declined.length > 0 ? { index, affected, declined } : { index, affected });
  }

  #fail(error: Error, isFailed: (pending: Pending) => boolean): void {
    for (const [id, pending] of this.#pending) {
      if (!isFailed(pending)) continue;
      this.#remove(id);
      pending.reject(error);
    }
  }

  /** Fails the group's pending requests with LEADERSHIP_LOST, because the peer no longer leads it. */
  failGroup(group: GroupNumber): void {
    const message = "the group's leader changed while the request was pending";
    this.#failSome("LEADERSHIP_LOST", message, (pending) => pending.group === group);
  }

  /**
   * Called while the peer is unreachable. Fails the requests that can be retried at another node, with an unknown
   * outcome. The others keep waiting, because the peer may only be paused.
   */
  abandon(hasAlternative: (group: GroupNumber) => boolean): void {
    const message = "the group's leader became unreachable while the request was pending";
    this.#failSome("NET_TIMEOUT", message, ({ isOnce, group }) => isOnce && hasAlternative(group));
  }

  #failSome(code: ErrorCode, message: string, isFailed: (pending: Pending) => boolean): void {
    for (const [id, pending] of this.#pending) {
      if (!isFailed(pending)) continue;
      this.#remove(id);
      pending.reject(new RingtideError(code, message));
    }
  }

  /** The pending requests were sent and may still commit, so their outcome is unknown. */
  close(): void {
    this.#current?.stream.close();
    const error = new RingtideError("NET_CLOSED", "this node closed the stream to the leader before the response");
    this.#fail(error, () => true);
  }
}

/** One malformed message closes the whole stream. The other requests on it get NET_CLOSED: their outcome is unknown. */
function streamLost(error: Error | undefined): Error {
  if (error === undefined) return new RingtideError("NET_CLOSED", "the peer ended the stream");
  if (!hasCode(error, "FRAME_MALFORMED")) return error;
  return new RingtideError("NET_CLOSED", `the stream to the leader was closed: ${error.message}`, { cause: error });
}

function encodeUpdate({ sequence, paths }: PathUpdate): Uint8Array {
  const writer = new ByteWriter().u53(sequence);
  for (const path of paths) writer.text(path);
  return writer.view();
}

function decodeUpdate(bytes: Uint8Array): PathUpdate {
  const reader = new ByteReader(bytes, "update of paths");
  const sequence = reader.u53();
  const paths: string[] = [];
  while (reader.remaining > 0) paths.push(reader.text());
  return { sequence, paths };
}

async function served(
  { group, kind, session, sequence, payload, aliasesCount }: ForwardRequest,
  numbered: readonly KnownPath[] | undefined,
  serve: (request: GroupRequest) => Promise<Applied>,
): Promise<Applied> {
  return serve({ group, kind: requestKindOf(kind), session, sequence, payload, aliasesCount, numbered });
}

/** Serves a peer's forwarded requests on the leader. A request that cannot be decoded closes the stream. */
export function serveForward(stream: MessageStream, serve: (request: GroupRequest) => Promise<Applied>): void {
  const paths = new PathReceiver();
  let running = 0;
  const answer = (response: Init<ForwardResponse>) => {
    stream.write(encodeMessage(ForwardResponse, response));
    running--;
    if (running === MAX_PENDING - 1) stream.pause(false);
  };
  stream.onMessage((message) => {
    const request = decodeMessage(ForwardRequest, message, "forward request");
    // Later requests need these paths, even if this one is refused.
    const numbered = request.pathUpdate.length === 0 ? undefined : paths.receive(decodeUpdate(request.pathUpdate));
    if (++running === MAX_PENDING) stream.pause(true);
    served(request, numbered, serve).then(
      (applied) => answer({ id: request.id, ...applied }),
      (error: unknown) => answer({ id: request.id, ...errorToWire(error) }),
    );
  });
  stream.onClose(() => undefined);
}
