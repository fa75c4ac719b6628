/** Where a server listens or a peer can be reached. Host names are kept, and resolved again for each connection. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** What the transport knows of a caller. Every handler gets it. */
export interface Caller {
  /** The caller's address for log lines, as `host:port`. */
  readonly remote: string;
  /**
   * The metadata that the caller sent with the call, with keys in lower case: UUIDs of cluster and node, secret,
   * session.
   */
  readonly metadata: Readonly<Record<string, string>>;
}

/**
 * Messages in both directions over a connection. They arrive whole, in order, and at most once. `close` ends our side
 * after everything that was written. If the stream ends with an error, the error says why the other side or the network
 * ended it.
 */
export interface MessageStream {
  /**
   * Queues one message. Returns false when the peer reads too slowly. Then wait for `drained` before the next message.
   */
  write(message: Uint8Array): boolean;
  drained(): Promise<void>;
  /** Bytes that `write` has accepted and the transport has not taken yet. */
  readonly queuedBytes: number;
  /**
   * If the handler throws, the stream is closed with its error, as by `close(error)`, and the handler gets no more
   * messages.
   */
  onMessage(handler: (message: Uint8Array) => void): void;
  /** The handler is called once. It gets no error when both sides have ended in order. */
  onClose(handler: (error?: Error) => void): void;
  close(error?: Error): void;
  /** Stops reading (true) or resumes it (false). Unread messages slow down the sender. */
  pause(paused: boolean): void;
}

/** The handler's side of a duplex stream. */
export interface ServedStream extends MessageStream {
  /**
   * For handlers that do not answer at once. `answered` is called when no more messages will come, because the caller
   * has ended its side or the port closes. It must resolve when every message has its answer written. Then the stream
   * ends. Without `beforeEnd`, the stream ends soon after the caller's side.
   */
  beforeEnd(answered: () => Promise<void>): void;
}

/** The handlers of one service, by method name. An error that a handler throws reaches the caller with its code. */
export interface ServiceHandlers {
  readonly unary?: Readonly<Record<string, (request: Uint8Array, caller: Caller) => Promise<Uint8Array>>>;
  /** Server streaming. When the caller goes away, the iterable is returned, so its `finally` runs. */
  readonly serverStream?: Readonly<
    Record<string, (request: Uint8Array, caller: Caller, signal: AbortSignal) => AsyncIterable<Uint8Array>>
  >;
  readonly duplex?: Readonly<Record<string, (stream: ServedStream, caller: Caller) => void>>;
}

export interface ListenOptions {
  /** The gRPC service name with its package: `ringtide.v1.Client`. */
  readonly service: string;
  readonly handlers: ServiceHandlers;
  readonly maxConnections: number;
  readonly maxMessageBytes: number;
  /**
   * A caller may send as much as 4 MiB before the node has read it. For a port with many callers: how much all of them may.
   * The more connections there are, the less a new one gets, down to 64 KiB.
   */
  readonly sharedWindowBytes?: number;
  /** What the log says of callers that speak Thrift, as programs made for IoTDB do. They are closed. */
  readonly thriftCallers?: string;
  /** Called before any handler. Throws to refuse the call. */
  readonly authorize?: (caller: Caller) => void;
}

export interface Listener {
  readonly address: Address;
  /**
   * Refuses new calls, lets running calls finish for up to `graceMs`, then ends everything. Waits for unary calls and
   * server streams. Waits for a duplex stream only while `beforeEnd` waits for answers.
   */
  close(graceMs: number): Promise<void>;
}

export interface ConnectOptions {
  readonly service: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly maxMessageBytes: number;
  /** After this time, calls fail with NET_UNREACHABLE and the detail `isSilent`: the peer may only be busy. */
  readonly connectTimeoutMs: number;
}

/**
 * A channel to one peer. It connects when it is first used, and again after a loss. It has one HTTP/2 session, so use
 * one channel for each purpose.
 */
export interface Connection {
  unary(
    method: string,
    request: Uint8Array,
    options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
  ): Promise<Uint8Array>;
  serverStream(
    method: string,
    request: Uint8Array,
    options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
  ): AsyncIterable<Uint8Array>;
  duplex(method: string): MessageStream;
  close(): void;
}

/**
 * The network. It fails with the RingtideErrors NET_UNREACHABLE, NET_TIMEOUT, NET_CLOSED and ADDRESS_IN_USE, or with
 * the error that the handler threw.
 */
export interface Net {
  listen(address: Address, options: ListenOptions): Promise<Listener>;
  connect(address: Address, options: ConnectOptions): Connection;
  /** True when the name resolves to at least one address. */
  resolves(host: string): Promise<boolean>;
}
