const MIB = 1_048_576;

/** The limits that follow from the node's configuration. */
export interface HttpLimits {
  /** Requests in progress on routes that need a login. The port keeps `RESERVE_CONNECTIONS` more connections. */
  readonly maxRequests: number;
  /** How long a streamed response may go unread. */
  readonly unreadMs: number;
}

/** Connections above `maxRequests`, so that probes are answered while all others are busy. */
export const RESERVE_CONNECTIONS = 64;
/** Requests that a client may send on one connection without waiting for the responses. */
export const MAX_PIPELINED = 64;
/** The request line and the headers, without the parameters that hold a statement. Also the trailers. */
export const MAX_HEADER_BYTES = 16 * 1024;
/** The same with the statement, as in InfluxDB. Grafana sends lists of hosts by GET. */
export const MAX_HEAD_BYTES = MIB;
/** What all heads on a port may take beyond `MAX_HEADER_BYTES` each. */
export const LONG_HEADS_BYTES = 32 * MIB;

/** How long the head of a request may take, and how long a body may make no progress. */
export const STALL_MS = 10_000;
/** Longer than the 90 s after which Go's clients close an idle connection, so that both sides rarely close at once. */
export const KEEP_ALIVE_MS = 120_000;
/** InfluxDB's clients use this instead of their own backoff, and drop a batch after five attempts. */
export const RETRY_AFTER_SECONDS = 10;
/** A client that disconnects sooner has not timed out: it never meant to wait for the response. */
export const MIN_TIMEOUT_MS = 500;
/** How long an endless response may take to send its last bytes when the server drains. */
export const END_STREAMS_MS = 200;
/** How long the rest of a refused body is discarded, so that a client that sends before it reads gets the response. */
export const LINGER_MS = 30_000;
/** Discarding a body costs a fifth as much as writing it, so an overloaded node discards only this much. */
export const DISCARD_BYTES_PER_SECOND = 2 * MIB;
/** Beyond that rate, the client has this long to read its response. The connection then closes with the body unread. */
export const UNREAD_CLOSE_MS = 2000;

/**
 * A gzip body may expand to `GZIP_FREE_BYTES`, plus `MAX_GZIP_RATIO` times its compressed size. Lines that differ only
 * in their timestamps stay below that ratio, because deflate needs a new reference every 258 bytes. Zeros reach 1,030.
 */
export const MAX_GZIP_RATIO = 200;
export const GZIP_FREE_BYTES = 32 * MIB;

/** A streamed body counts against the node's limit with at most this, because its route keeps only a part of it. */
export const STREAM_WINDOW_BYTES = 4 * MIB;
/** How long a streamed body may wait for memory before it is refused. */
export const MEMORY_WAIT_MS = 30_000;

export const MAX_JSON_DEPTH = 64;
/** An empty array takes 3 bytes of JSON, but many times that in memory. */
export const MAX_JSON_CONTAINERS = 1_000_000;
