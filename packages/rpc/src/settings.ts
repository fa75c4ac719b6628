/** The constants of the transport, in one place. */

/**
 * The HTTP/2 window of a connection and of each of its streams: how much one side may send before the other side has
 * read it. The default of 64 KiB stalls a fast link.
 */
export const WINDOW_BYTES = 4 * 1024 * 1024;

/** The smallest window, where connections share them. It is that of HTTP/2 itself. */
export const MIN_WINDOW_BYTES = 64 * 1024;

/**
 * The numbers of the HTTP/2 settings with which a port says what it can do. HTTP/2 leaves numbers from 0xf000 on to
 * experiments, and peers ignore unknown ones.
 */
export const PortSetting = { tls: 0xf7d5, keepsStreams: 0xf7d6 } as const;

/** The most open calls on one connection. */
export const MAX_CALLS_PER_CONNECTION = 1024;

/** How many calls a caller may cancel in a second, and at once. If it cancels more, the connection is closed. */
export const MAX_CANCELLED_CALLS_PER_SECOND = 1000;

/**
 * The most memory, in MB, that HTTP/2 may use for other things of one connection. The windows and the callers' own
 * limits keep it far lower.
 */
export const MAX_SESSION_MEMORY_MB = 1024;

/** From this many queued bytes on, a stream's `write` returns false. `drained` then waits until half of it has left. */
export const HIGH_WATER_BYTES = 1024 * 1024;

/** How often each side of a connection pings the other. */
export const KEEPALIVE_INTERVAL_MS = 5000;

/** After this time without traffic, TCP probes the peer: not every peer gets pings. */
export const TCP_PROBE_AFTER_MS = 30_000;

/**
 * After so many silent intervals, a caller gives up its peer. So it notices within twice the interval that the peer has
 * vanished, and can ask others.
 */
export const CALLED_SILENT_INTERVALS = 1;

/**
 * After so many silent intervals, a server gives up a caller. Nothing waits for that, and a caller may be busy for 20
 * s, as in gRPC's A8 ("Client-side Keepalive").
 */
export const BLOCKED_SILENT_INTERVALS = 4;

/** After so many streams, a caller replaces its connection. HTTP/2 has numbers for 2^30 streams. */
export const MAX_STREAMS_IN_ALL = 2 ** 29;

/** Node fires longer timers at once. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** After a failed connect, calls fail with the same error for this long. */
export const RECONNECT_PAUSE_MS = 50;

/** A new connection must send the HTTP/2 preface within this time. */
export const PREFACE_TIMEOUT_MS = 10_000;

/** So many connections above the limit are told TOO_MANY_CONNECTIONS. Further ones are closed without an answer. */
export const MAX_REFUSED_CONNECTIONS = 16;

/** How long the running calls may take after a connection was told to end. */
export const GOODBYE_MS = 1000;

/**
 * After a caller has ended its side of a stream, a handler may still answer for this long. A handler that needs more
 * time asks for it with `beforeEnd`.
 */
export const END_GRACE_MS = 50;

/** The first byte of a TLS connection: a record of a handshake. No protocol of ours begins with it. */
export const TLS_HANDSHAKE = 0x16;

/**
 * The first byte of a connection that speaks Thrift: its messages begin with their length, and the first one is short. No
 * HTTP/2 and no TLS begins with it.
 */
export const GUEST_BYTE = 0;

/** With these, messages of Thrift begin that have no length before them. */
export const THRIFT_BYTES: readonly (number | undefined)[] = [0x80, 0x82];
