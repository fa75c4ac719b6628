/** Where a server listens or a peer can be reached. Host names are kept, and resolved again for each connection. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A pre-shared key, with which both ends of a connection prove that they belong to the cluster and encrypt it. */
export interface PeerKey {
  /** The public name of the key, which the caller sends unencrypted: at most 64 letters and digits. */
  readonly id: string;
  /** 32 bytes. */
  readonly bytes: Uint8Array;
  /** A port accepts this key only from its own machine. */
  readonly isLocalOnly: boolean;
}

/**
 * The keys of a node's internal ports and calls. When they change, ports close the connections that they would no
 * longer accept, and new calls use a connection with the new `calling` key. Running calls keep their connection.
 */
export interface PeerKeys {
  /**
   * The key for outgoing connections. Without one, they use the protocol of 0.6.0. A failed handshake never falls back
   * to that: calls fail with NET_UNREACHABLE, and the detail `keyProblem` has a `KeyProblem`.
   */
  readonly calling: PeerKey | undefined;
  readonly accepted: readonly PeerKey[];
  /** If false, calls in the protocol of 0.6.0 fail with UNAUTHENTICATED before they reach `authorize`. */
  readonly acceptsOldProtocol: boolean;
  /** Calls the listener after each change, until the returned function is called. */
  onChange(listener: () => void): () => void;
}

/** `refused`: the peer does not accept the key. `unsupported`: the peer is no internal port of 0.7.0 or later. */
export type KeyProblem = "refused" | "unsupported";

/** Describes the caller of a request. Every handler receives it. */
export interface Caller {
  /** The caller's address for log lines, as `host:port`. */
  readonly remote: string;
  /**
   * The metadata that the caller sent with the call, with keys in lower case: UUIDs of cluster and node, secret,
   * session.
   */
  readonly metadata: Readonly<Record<string, string>>;
  /** The id of the `PeerKey` that the caller has proved to know, if any. */
  readonly keyId?: string | undefined;
}

/**
 * A bidirectional stream. Messages arrive complete, in order, and at most once. `close` ends our side after all written
 * messages. If the stream ends with an error, the error says why the peer or the network ended it.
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
  /** The handler is called once, without an error if both sides ended normally. */
  onClose(handler: (error?: Error) => void): void;
  close(error?: Error): void;
  /** Stops reading (true) or resumes it (false). Unread messages slow down the sender. */
  pause(paused: boolean): void;
}

/** The handler's side of a duplex stream. */
export interface ServedStream extends MessageStream {
  /**
   * For handlers that respond asynchronously. `answered` is called when no more messages will arrive, because the
   * caller has ended its side or the port is closing. It must resolve once every response is written, and the stream
   * then ends. Without `beforeEnd`, the stream ends soon after the caller's side.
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
   * The total flow-control window for a port with many callers. Each connection normally gets 4 MiB; the more
   * connections there are, the smaller a new one's window, down to 64 KiB.
   */
  readonly sharedWindowBytes?: number;
  /** The log text for callers that speak Thrift, as IoTDB clients do. Their connections are closed. */
  readonly thriftCallers?: string;
  /** Methods that are served even if the open file limit leaves no room for more clients. */
  readonly operatorMethods?: readonly string[];
  /** Set for an internal port. */
  readonly keys?: PeerKeys | undefined;
  /** Called before any handler. Throws to refuse the call. */
  readonly authorize?: (caller: Caller) => void;
}

export interface Listener {
  readonly address: Address;
  /**
   * Refuses new calls, lets running calls finish for up to `graceMs`, then ends everything. Waits for unary calls and
   * server streams. Waits for a duplex stream only while it has unsent messages, or `beforeEnd` waits for answers.
   */
  close(graceMs: number): Promise<void>;
}

export interface ConnectOptions {
  readonly service: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly maxMessageBytes: number;
  /** After this time, calls fail with NET_UNREACHABLE and the detail `isSilent`: the peer may only be busy. */
  readonly connectTimeoutMs: number;
  /**
   * A shorter limit for the TCP handshake alone, which even a busy peer's kernel answers. TCP retries it at growing
   * intervals, so a new attempt finds a machine that has returned sooner than a long one does.
   */
  readonly tcpTimeoutMs?: number | undefined;
  /** Set for calls to an internal port. */
  readonly keys?: PeerKeys | undefined;
}

/**
 * A channel to one peer. It connects on first use and reconnects after a failure. It has a single HTTP/2 session, so
 * use a separate channel for each purpose.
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
