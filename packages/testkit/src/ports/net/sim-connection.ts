import {
  type Address,
  type Clock,
  type Connection,
  type ConnectOptions,
  keepsConnection,
  keyError,
  type MessageStream,
  RingtideError,
} from "@ringtide/common";
import type { Owner } from "../owner.ts";
import type { Network } from "./network.ts";
import { Pipe } from "./pipe.ts";
import { messagesOf } from "./pulled-messages.ts";
import { SessionEnd } from "./session-end.ts";
import { GOODBYE_MS, type SimListener } from "./sim-listener.ts";
import { CALLER_GONE, StreamEnd } from "./stream-end.ts";
import { type CallOptions, reasonOf, timedOut, UnaryCall } from "./unary-call.ts";

/** The connecting process. */
export interface Local {
  readonly network: Network;
  readonly owner: Owner;
  readonly clock: Clock;
  readonly host: string;
  /** Called with each connection, so that it can end with the process. */
  readonly opened: (session: SessionEnd) => void;
}

/** A call that waits for a connection. Exactly one of the two functions is called. */
interface Waiter {
  readonly opened: (session: OpenSession) => void;
  readonly failed: (error: RingtideError) => void;
}

interface OpenSession {
  readonly near: SessionEnd;
  readonly listener: SimListener;
  /** The address of this side, as the other side sees it. */
  readonly remote: string;
  readonly keyId: string | undefined;
}

/** A connection to one peer. It connects at the first call, and again after a loss. */
export class SimConnection implements Connection {
  readonly #local: Local;
  readonly #address: Address;
  readonly #options: ConnectOptions;
  #session: OpenSession | undefined;
  /** Replaced connections whose last calls still run. */
  readonly #retired = new Set<SessionEnd>();
  #connecting: Set<Waiter> | undefined;
  #isClosed = false;

  constructor(local: Local, address: Address, options: ConnectOptions) {
    this.#local = local;
    this.#address = address;
    this.#options = options;
  }

  get #peer(): string {
    return `${this.#address.host}:${this.#address.port}`;
  }

  #closedError(): RingtideError {
    return new RingtideError("NET_CLOSED", `the connection to ${this.#peer} was closed on this side`);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw this.#closedError();
  }

  /**
   * Calls one of the waiter's functions, immediately if already connected. Returns a function that removes the waiter.
   */
  #whenOpen(waiter: Waiter): () => void {
    if (this.#session !== undefined && this.#isOutdated(this.#session)) this.#retire(this.#session);
    if (this.#session !== undefined) {
      waiter.opened(this.#session);
      return () => undefined;
    }
    const waiting = this.#connecting ?? this.#dial();
    waiting.add(waiter);
    return () => waiting.delete(waiter);
  }

  #isOutdated({ near, keyId }: OpenSession): boolean {
    return near.isDismissed || keyId !== this.#options.keys?.calling?.id;
  }

  #retire({ near }: OpenSession): void {
    this.#session = undefined;
    this.#retired.add(near);
    near.retire();
  }

  /** Makes one attempt to connect. All waiters share its outcome. */
  #dial(): Set<Waiter> {
    const { network, owner, clock, host } = this.#local;
    const { port } = this.#address;
    const to = network.resolve(this.#address.host, host);
    const key = this.#options.keys?.calling;
    const waiting = new Set<Waiter>();
    this.#connecting = waiting;
    let isOver = false;
    const settle = (each: (waiter: Waiter) => void) => {
      if (isOver) return;
      isOver = true;
      timer.cancel();
      tcpTimer?.cancel();
      if (this.#connecting === waiting) this.#connecting = undefined;
      for (const waiter of waiting) each(waiter);
    };
    const fail = (why: string, details = {}) =>
      settle((waiter) => waiter.failed(new RingtideError("NET_UNREACHABLE", `${this.#peer} ${why}`, { details })));
    const failAfter = (ms: number) =>
      clock.setTimer(ms, () => fail(`did not accept a connection within ${ms} ms`, { isSilent: true }));
    const { connectTimeoutMs, tcpTimeoutMs } = this.#options;
    const timer = failAfter(connectTimeoutMs);
    const tcpTimer = tcpTimeoutMs === undefined ? undefined : failAfter(tcpTimeoutMs);
    if (!network.hasHost(to)) {
      owner.after(0, "refused", () => fail("does not resolve"));
      return waiting;
    }
    const there = new Pipe(network, host, to, `${to}:${port}`);
    const back = new Pipe(network, to, host, there.listener);
    const remote = `${host}:${network.freePort(host)}`;
    there.send(0, network.owner, "connect", () => {
      if (!network.isUp(to)) return;
      if (!network.isBlocked(back)) tcpTimer?.cancel();
      const listener = network.host(to).listeners.get(port);
      if (listener?.service !== this.#options.service) {
        back.send(0, owner, "refused", () => fail("refused the connection"));
        return;
      }
      listener.owner.after(0, "accept", () => {
        const keyProblem = key && listener.keyProblem(key, host);
        if (keyProblem !== undefined) {
          const error = keyError(this.#peer, keyProblem);
          back.send(0, owner, "refused", () => settle((waiter) => waiter.failed(error)));
          return;
        }
        const far = new SessionEnd(network, listener.owner, back, remote);
        back.send(0, owner, "accepted", () => {
          const near = new SessionEnd(network, owner, there, this.#peer);
          near.peer = far;
          far.peer = near;
          if (isOver || this.#isClosed) near.break("nobody waits for it any more");
          else {
            this.#opened({ near, listener, remote, keyId: key?.id });
            // If the key has changed meanwhile, the waiters get another connection.
            settle((waiter) => this.#whenOpen(waiter));
          }
        });
        listener.accept(far, key?.id);
      });
    });
    return waiting;
  }

  #opened(session: OpenSession): void {
    const { near, keyId } = session;
    const { keys } = this.#options;
    this.#session = session;
    this.#local.opened(near);
    const stopFollowingKeys = keys?.onChange(() => {
      if (!keepsConnection(keys, keyId))
        near.owner.after(GOODBYE_MS, "goodbye", () => near.break("its key is retired"));
    });
    near.whenBroken(() => {
      stopFollowingKeys?.();
      this.#retired.delete(near);
      if (this.#session === session) this.#session = undefined;
    });
  }

  unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      options.signal?.throwIfAborted();
      this.#checkOpen();
      const call = new UnaryCall(this.#local.clock, this.#peer, options, { resolve, reject });
      const stopWaiting = this.#whenOpen({
        opened: (session) => this.#send(session, method, new Uint8Array(request), call),
        failed: (error) => call.broken(error),
      });
      call.onEnd(stopWaiting);
    });
  }

  #send({ near, listener, remote, keyId }: OpenSession, method: string, request: Uint8Array, call: UnaryCall): void {
    const { metadata, maxMessageBytes } = this.#options;
    near.carry(call);
    call.onEnd(() => near.done(call));
    const reply = {
      resolve: (answer: Uint8Array) => {
        this.#local.network.scheduler.trace.bytes(answer);
        if (answer.length <= maxMessageBytes) call.answer(answer);
        else call.broken(new RingtideError("TABLET_TOO_LARGE", `${this.#peer}: an answer of ${answer.length} bytes`));
      },
      reject: (error: RingtideError) => call.broken(error),
    };
    near.send(request.length, "call", (far) => {
      void listener.unary(far, method, request, { remote, keyId, metadata }, reply);
    });
  }

  #stream(method: string, open: (session: OpenSession, stream: StreamEnd) => void): StreamEnd {
    this.#checkOpen();
    const { maxMessageBytes } = this.#options;
    const stream = new StreamEnd({ network: this.#local.network, method, maxMessageBytes }, "caller");
    this.#whenOpen({
      opened: (session) => {
        if (stream.isEnded) return;
        open(session, stream);
        stream.attach(session.near);
      },
      failed: (error) => stream.broken(error),
    });
    return stream;
  }

  duplex(method: string): MessageStream {
    const { metadata } = this.#options;
    return this.#stream(method, ({ near, listener, remote, keyId }, stream) =>
      near.send(0, "call", (far) => listener.duplex(far, method, stream, { remote, keyId, metadata })),
    );
  }

  async *serverStream(method: string, request: Uint8Array, options: CallOptions): AsyncIterable<Uint8Array> {
    options.signal?.throwIfAborted();
    const { metadata } = this.#options;
    const bytes = new Uint8Array(request);
    const stream = this.#stream(method, ({ near, listener, remote, keyId }, calling) =>
      near.send(bytes.length, "call", (far) => {
        void listener.serverStream(far, method, bytes, calling, { remote, keyId, metadata });
      }),
    );
    const timer = this.#local.clock.setTimer(options.timeoutMs, () => stream.close(timedOut(this.#peer)));
    const onAbort = () => stream.close(reasonOf(options.signal));
    options.signal?.addEventListener("abort", onAbort, { once: true });
    try {
      yield* messagesOf(stream);
    } finally {
      timer.cancel();
      options.signal?.removeEventListener("abort", onAbort);
      stream.close(CALLER_GONE);
    }
  }

  close(): void {
    this.#isClosed = true;
    const waiting = this.#connecting;
    this.#connecting = undefined;
    for (const waiter of waiting ?? []) waiter.failed(this.#closedError());
    this.#session?.near.break("closed on this side");
    for (const near of this.#retired) near.break("closed on this side");
  }
}
