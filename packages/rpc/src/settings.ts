/** The constants of the transport, in one place. */

/**
 * The HTTP/2 flow-control window of a connection and of each of its streams. The default of 64 KiB stalls a fast
 * network.
 */
export const WINDOW_BYTES = 4 * 1024 * 1024;

/** The smallest window when connections share a budget. It equals HTTP/2's default. */
export const MIN_WINDOW_BYTES = 64 * 1024;

/**
 * The ids of the HTTP/2 settings with which a port announces its capabilities. HTTP/2 reserves ids from 0xf000 for
 * experiments, and peers ignore unknown ones.
 */
export const PortSetting = { tls: 0xf7d5, keepsStreams: 0xf7d6, acceptsGzip: 0xf7d7, acceptsKeys: 0xf7d8 } as const;

/** The values of `PortSetting.acceptsKeys`. */
export const KeySetting = { besideOldProtocol: 1, only: 2 } as const;

/** The maximum concurrent calls per connection. */
export const MAX_CALLS_PER_CONNECTION = 1024;

/** The rate and burst limit for canceled calls. A caller that exceeds it is disconnected. */
export const MAX_CANCELLED_CALLS_PER_SECOND = 1000;

/**
 * Node's limit on the memory of one HTTP/2 session, in MB. The windows and the callers' own limits keep actual use far
 * lower.
 */
export const MAX_SESSION_MEMORY_MB = 1024;

/** A stream's `write` returns false once this many bytes are queued. `drained` then waits until half are sent. */
export const HIGH_WATER_BYTES = 1024 * 1024;

/** How often each side of a connection pings the other. */
export const KEEPALIVE_INTERVAL_MS = 5000;

/** TCP keepalive starts after this long without traffic, because not every peer is pinged. */
export const TCP_PROBE_AFTER_MS = 30_000;

/**
 * A caller disconnects a peer after this many silent intervals. So it detects a dead peer within two intervals and can
 * fail over.
 */
export const CALLED_SILENT_INTERVALS = 1;

/**
 * A server disconnects a caller after this many silent intervals. That is not urgent, and a caller may be busy for 20
 * s, as in gRPC's A8 ("Client-side Keepalive").
 */
export const BLOCKED_SILENT_INTERVALS = 4;

/** A caller replaces its connection after this many streams. HTTP/2 has ids for 2^30. */
export const MAX_STREAMS_IN_ALL = 2 ** 29;

/** Node fires longer timers immediately. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** After a failed connect, calls fail with the same error for this long. */
export const RECONNECT_PAUSE_MS = 50;

/** A new connection must send the HTTP/2 preface within this time. */
export const PREFACE_TIMEOUT_MS = 10_000;

/** This many connections above the limit receive TOO_MANY_CONNECTIONS. Further ones are closed without a response. */
export const MAX_REFUSED_CONNECTIONS = 16;

/** How long running calls may continue once their connection starts closing. */
export const GOODBYE_MS = 1000;

/**
 * After a caller has ended its side of a stream, a handler may still answer for this long. A handler that needs more
 * time asks for it with `beforeEnd`.
 */
export const END_GRACE_MS = 50;

/** The first byte of a TLS connection (a handshake record). None of Ringtide's protocols starts with it. */
export const TLS_HANDSHAKE = 0x16;

/** A caller sends this byte before a handshake with a pre-shared key, which a server without a certificate answers. */
export const KEY_MARKER = 0xf7;

/**
 * The first byte of a framed Thrift connection: the high byte of the first message's length, which is short. Neither
 * HTTP/2 nor TLS starts with it.
 */
export const FALLBACK_BYTE = 0;

/** The first bytes of unframed Thrift messages. */
export const THRIFT_BYTES: readonly (number | undefined)[] = [0x80, 0x82];
