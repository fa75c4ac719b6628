import {
  type Address,
  acceptedKey,
  type Caller,
  type Clock,
  hasCode,
  type KeyProblem,
  type Listener,
  type ListenOptions,
  type PeerKey,
  RingtideError,
  servesConnection,
  sleep,
  unprovenCaller,
} from "@ringtide/common";
import type { Owner } from "../owner.ts";
import { crossing } from "./crossing.ts";
import type { Medium } from "./medium.ts";
import type { SessionEnd } from "./session-end.ts";
import { StreamEnd } from "./stream-end.ts";

/** As in the real transport: how long a connection may stay open after it was told to close. */
export const GOODBYE_MS = 1000;
/** How often a closing listener checks whether calls are still running. */
const CLOSE_POLL_MS = 5;

/** Returns the answer of a unary call to the caller. */
export interface Reply {
  readonly resolve: (answer: Uint8Array) => void;
  readonly reject: (error: RingtideError) => void;
}

/** An open port of one process. */
export class SimListener implements Listener {
  readonly address: Address;
  readonly owner: Owner;
  readonly #network: Medium;
  readonly #clock: Clock;
  readonly #host: string;
  readonly #options: ListenOptions;
  readonly #opened: (session: SessionEnd) => void;
  readonly #sessions = new Set<SessionEnd>();
  readonly #refused = new Set<SessionEnd>();
  #unaryCalls = 0;
  readonly #serverStreams = new Set<StreamEnd>();
  readonly #duplexStreams = new Set<StreamEnd>();
  /** The pre-shared key that the caller of a connection has proved. */
  readonly #keyIds = new WeakMap<SessionEnd, string>();
  readonly #stopFollowingKeys: (() => void) | undefined;
  #isClosing = false;

  constructor(
    network: Medium,
    owner: Owner,
    clock: Clock,
    bound: { readonly address: Address; readonly host: string },
    options: ListenOptions,
    opened: (session: SessionEnd) => void,
  ) {
    this.#network = network;
    this.owner = owner;
    this.#clock = clock;
    this.address = bound.address;
    this.#host = bound.host;
    this.#options = options;
    this.#opened = opened;
    this.#stopFollowingKeys = options.keys?.onChange(() => {
      for (const session of this.#sessions) if (!this.#serves(session)) this.#dismiss(session);
    });
  }

  get service(): string {
    return this.#options.service;
  }

  /** Returns why a handshake with this key fails, if it does. */
  keyProblem(key: PeerKey, from: string): KeyProblem | undefined {
    const { keys } = this.#options;
    if (keys === undefined) return "unsupported";
    const own = acceptedKey(keys, key.id, from === this.#host);
    return own !== undefined && Buffer.compare(own.bytes, key.bytes) === 0 ? undefined : "refused";
  }

  #serves(session: SessionEnd): boolean {
    const { keys } = this.#options;
    return keys === undefined || servesConnection(keys, this.#keyIds.get(session), session.out.to === this.#host);
  }

  /** The caller opens another connection for new calls. Running calls have a moment to end. */
  #dismiss(session: SessionEnd): void {
    session.send(0, "goaway", (there) => {
      there.isDismissed = true;
    });
    this.owner.after(GOODBYE_MS, "goodbye", () => session.break("its key is not accepted"));
  }

  /** Accepts a connection. Above the limit, calls on the connection are refused. */
  accept(session: SessionEnd, keyId: string | undefined): void {
    if (keyId !== undefined) this.#keyIds.set(session, keyId);
    const set = this.#sessions.size < this.#options.maxConnections ? this.#sessions : this.#refused;
    set.add(session);
    this.#opened(session);
    session.whenBroken(() => set.delete(session));
  }

  #admit(session: SessionEnd, caller: Caller): void {
    const name = `${this.address.host}:${this.address.port}`;
    if (this.#isClosing) throw this.#stopping();
    if (!this.#serves(session)) {
      this.#dismiss(session);
      throw unprovenCaller(name, caller.keyId);
    }
    if (this.#refused.has(session)) {
      this.owner.after(0, "goodbye", () => session.break("too many connections"));
      throw new RingtideError("TOO_MANY_CONNECTIONS", `${name} has its ${this.#options.maxConnections} connections`);
    }
    this.#options.authorize?.(caller);
  }

  #stopping(): RingtideError {
    return new RingtideError("SHUTTING_DOWN", `the node at ${this.address.host}:${this.address.port} is stopping`);
  }

  #checkSize(request: Uint8Array): void {
    const { maxMessageBytes } = this.#options;
    if (request.length > maxMessageBytes)
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `a message of ${request.length} bytes, ${maxMessageBytes} are allowed`,
      );
  }

  #failed(session: SessionEnd, error: unknown): void {
    if (hasCode(error, "FRAME_MALFORMED"))
      this.owner.after(GOODBYE_MS, "goodbye", () => session.break("malformed input"));
  }

  #unknown(method: string): RingtideError {
    return new RingtideError("UNSUPPORTED", `${this.#options.service} has no method ${method}`);
  }

  /** Serves one call and sends the answer back over the connection. */
  async unary(session: SessionEnd, method: string, request: Uint8Array, caller: Caller, reply: Reply): Promise<void> {
    this.#unaryCalls++;
    this.#network.scheduler.trace.bytes(request);
    try {
      this.#checkSize(request);
      this.#admit(session, caller);
      const handler = this.#options.handlers.unary?.[method];
      if (handler === undefined) throw this.#unknown(method);
      const answer = new Uint8Array(await handler(request, caller));
      session.send(answer.length, "answer", () => reply.resolve(answer));
    } catch (error) {
      this.#failed(session, error);
      const carried = crossing(error);
      session.send(0, "answer", () => reply.reject(carried));
    } finally {
      this.#unaryCalls--;
    }
  }

  #stream(session: SessionEnd, method: string, calling: StreamEnd, running: Set<StreamEnd>): StreamEnd {
    const { maxMessageBytes } = this.#options;
    const onFailure = (error: Error) => this.#failed(session, error);
    const onEnd = () => running.delete(stream);
    const settings = { network: this.#network, method, maxMessageBytes, onFailure, onEnd };
    const stream = new StreamEnd(settings, "handler");
    running.add(stream);
    stream.pair(calling);
    stream.attach(session);
    return stream;
  }

  duplex(session: SessionEnd, method: string, calling: StreamEnd, caller: Caller): void {
    const stream = this.#stream(session, method, calling, this.#duplexStreams);
    try {
      this.#admit(session, caller);
      const handler = this.#options.handlers.duplex?.[method];
      if (handler === undefined) throw this.#unknown(method);
      handler(stream, caller);
    } catch (error) {
      stream.close(error instanceof Error ? error : new Error(String(error)));
    }
  }

  /** Sends the handler's messages as fast as the caller reads them. Leaving the loop ends the handler's iterator. */
  async serverStream(
    session: SessionEnd,
    method: string,
    request: Uint8Array,
    calling: StreamEnd,
    caller: Caller,
  ): Promise<void> {
    const stream = this.#stream(session, method, calling, this.#serverStreams);
    const gone = new AbortController();
    let isOver = false;
    stream.onMessage(() => undefined);
    stream.onClose((error) => {
      if (!isOver) gone.abort(error ?? new RingtideError("NET_CLOSED", `${caller.remote} went away`));
    });
    try {
      this.#checkSize(request);
      this.#admit(session, caller);
      const handler = this.#options.handlers.serverStream?.[method];
      if (handler === undefined) throw this.#unknown(method);
      for await (const message of handler(request, caller, gone.signal)) {
        if (gone.signal.aborted) return;
        if (!stream.write(message)) await stream.drained();
      }
      isOver = true;
      stream.close();
    } catch (error) {
      isOver = true;
      if (!gone.signal.aborted) stream.close(error instanceof Error ? error : new Error(String(error)));
    }
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    this.unbind();
    const untilMs = this.#clock.monotonicMs() + graceMs;
    const answering = [...this.#duplexStreams].filter((stream) => stream.stop(this.#stopping()));
    const runs = () => this.#unaryCalls + this.#serverStreams.size > 0 || answering.some((stream) => !stream.isEnded);
    while (runs() && this.#clock.monotonicMs() < untilMs) await sleep(this.#clock, CLOSE_POLL_MS);
    for (const session of [...this.#sessions, ...this.#refused]) session.break("the listener was closed");
  }

  /** Frees the port for other listeners. */
  unbind(): void {
    this.#stopFollowingKeys?.();
    const { listeners } = this.#network.host(this.#host);
    if (listeners.get(this.address.port) === this) listeners.delete(this.address.port);
  }
}
