import type { Address, Clock, Connection, MessageStream, Net, ServiceHandlers } from "@ringtide/common";
import { BeatBatch, decodeMessage, RaftBatch, RaftMessageType } from "@ringtide/proto";
import type { Failpoints } from "./failpoints.ts";

/** Maps each real address to the address that is dialed instead. Both are `host:port`. */
export type DialMap = Readonly<Record<string, string>>;

/** The failpoint name prefix (the "place") of each message type. */
const MESSAGE_PLACES: Readonly<Record<number, string>> = {
  [RaftMessageType.APPEND]: "send.append",
  [RaftMessageType.APPEND_RESPONSE]: "send.appendResponse",
  [RaftMessageType.VOTE]: "send.vote",
  [RaftMessageType.VOTE_RESPONSE]: "send.voteResponse",
  [RaftMessageType.HEARTBEAT]: "send.heartbeat",
  [RaftMessageType.HEARTBEAT_RESPONSE]: "send.heartbeatResponse",
  [RaftMessageType.TIMEOUT_NOW]: "send.timeoutNow",
  [RaftMessageType.SNAPSHOT]: "send.snapshot",
};

/** The places of responses on the streams that this node serves, by method. */
const ANSWER_PLACES: Readonly<Record<string, string>> = { Insert: "answer.insert", Forward: "answer.forward" };

/** The places of responses to unary calls and, below, to calls that return a byte stream. */
const UNARY_PLACES: Readonly<Record<string, string>> = { Job: "answer.job" };
const BYTES_PLACES: Readonly<Record<string, string>> = {
  BlockDigests: "answer.blockDigests",
  FilePart: "answer.filePart",
};

/** The places that a message passes on a stream that this node has opened. */
function placesSent(method: string, message: Uint8Array): readonly string[] {
  if (method === "Forward") return ["send.forward"];
  if (method !== "Raft" && method !== "Beats") return [];
  const batch = method === "Raft" ? RaftBatch : BeatBatch;
  const places = new Set<string>();
  for (const { type } of decodeMessage(batch, message, method).messages) {
    const place = MESSAGE_PLACES[type];
    if (place !== undefined) places.add(place);
  }
  return [...places];
}

/**
 * Wraps a `Net` with a failpoint before and after each stream message, and around the responses of a repair. `dial`
 * redirects connections to other nodes.
 */
export function failpointNet(inner: Net, clock: Clock, failpoints: Failpoints, dial: DialMap): Net {
  const wrapStream = (stream: MessageStream, placesOf: (message: Uint8Array) => readonly string[]): MessageStream =>
    new FailpointStream(stream, clock, failpoints, placesOf);
  return {
    resolves: (host) => inner.resolves(host),
    connect: (address, options) => {
      const connection = inner.connect(dialled(address, dial), options);
      return wrapConnection(connection, (stream, method) =>
        wrapStream(stream, (message) => placesSent(method, message)),
      );
    },
    listen: (address, options) =>
      inner.listen(address, {
        ...options,
        handlers: {
          ...wrapHandlers(options.handlers, (stream, place) => wrapStream(stream, () => [place])),
          ...wrapAnswers(options.handlers, clock, failpoints),
        },
      }),
  };
}

function dialled(address: Address, dial: DialMap): Address {
  const target = dial[`${address.host}:${address.port}`];
  if (target === undefined) return address;
  const colon = target.lastIndexOf(":");
  return { host: target.slice(0, colon), port: Number(target.slice(colon + 1)) };
}

function wrapConnection(
  inner: Connection,
  wrapStream: (stream: MessageStream, method: string) => MessageStream,
): Connection {
  return {
    unary: (method, request, options) => inner.unary(method, request, options),
    serverStream: (method, request, options) => inner.serverStream(method, request, options),
    duplex: (method) => wrapStream(inner.duplex(method), method),
    close: () => inner.close(),
  };
}

function wrapHandlers(
  handlers: ServiceHandlers,
  wrapStream: (stream: MessageStream, place: string) => MessageStream,
): ServiceHandlers {
  const duplex = Object.entries(handlers.duplex ?? {}).map(([method, handle]): [string, typeof handle] => {
    const place = ANSWER_PLACES[method];
    if (place === undefined) return [method, handle];
    return [
      method,
      (stream, caller) => {
        const beforeEnd: typeof stream.beforeEnd = (answered) => stream.beforeEnd(answered);
        handle(Object.assign(wrapStream(stream, place), { beforeEnd }), caller);
      },
    ];
  });
  return { ...handlers, duplex: Object.fromEntries(duplex) };
}

function wrapAnswers(handlers: ServiceHandlers, clock: Clock, failpoints: Failpoints): ServiceHandlers {
  const unary = Object.entries(handlers.unary ?? {}).map(([method, handle]): [string, typeof handle] => {
    const place = UNARY_PLACES[method];
    if (place === undefined) return [method, handle];
    return [
      method,
      async (...call) => {
        const answer = await handle(...call);
        failpoints.reach(`${place}.before`);
        reachOnceSent(`${place}.after`, clock, failpoints);
        return answer;
      },
    ];
  });
  const streams = Object.entries(handlers.serverStream ?? {}).map(([method, handle]): [string, typeof handle] => {
    const place = BYTES_PLACES[method];
    return [method, place === undefined ? handle : (...call) => answerBytes(handle(...call), place, clock, failpoints)];
  });
  return { unary: Object.fromEntries(unary), serverStream: Object.fromEntries(streams) };
}

/** `before` and `after` refer to the whole response. `partial` is passed for each piece of it. */
async function* answerBytes(
  pieces: AsyncIterable<Uint8Array>,
  place: string,
  clock: Clock,
  failpoints: Failpoints,
): AsyncGenerator<Uint8Array> {
  failpoints.reach(`${place}.before`);
  for await (const piece of pieces) {
    if (reachOnceSent(`${place}.partial`, clock, failpoints)) {
      yield piece.subarray(0, piece.length >>> 1);
      // Neither the rest nor the end of the stream may follow.
      await Promise.withResolvers<never>().promise;
    }
    yield piece;
  }
  reachOnceSent(`${place}.after`, clock, failpoints);
}

/**
 * Returns true if the process is to die here, and kills it two event loop iterations later. The kernel has the bytes by
 * then, so the peer still receives them.
 */
function reachOnceSent(name: string, clock: Clock, failpoints: Failpoints): boolean {
  const isDue = failpoints.isDue(name);
  if (isDue) clock.nextTurn(() => clock.nextTurn(() => failpoints.die(name)));
  return isDue;
}

class FailpointStream implements MessageStream {
  readonly #inner: MessageStream;
  readonly #clock: Clock;
  readonly #failpoints: Failpoints;
  readonly #placesOf: (message: Uint8Array) => readonly string[];

  constructor(
    inner: MessageStream,
    clock: Clock,
    failpoints: Failpoints,
    placesOf: (message: Uint8Array) => readonly string[],
  ) {
    this.#inner = inner;
    this.#clock = clock;
    this.#failpoints = failpoints;
    this.#placesOf = placesOf;
  }

  write(message: Uint8Array): boolean {
    const places = this.#placesOf(message);
    for (const place of places) this.#failpoints.reach(`${place}.before`);
    const goesOn = this.#inner.write(message);
    for (const place of places) reachOnceSent(`${place}.after`, this.#clock, this.#failpoints);
    return goesOn;
  }

  get queuedBytes(): number {
    return this.#inner.queuedBytes;
  }
  drained(): Promise<void> {
    return this.#inner.drained();
  }
  onMessage(handler: (message: Uint8Array) => void): void {
    this.#inner.onMessage(handler);
  }
  onClose(handler: (error?: Error) => void): void {
    this.#inner.onClose(handler);
  }
  close(error?: Error): void {
    this.#inner.close(error);
  }
  pause(paused: boolean): void {
    this.#inner.pause(paused);
  }
}
