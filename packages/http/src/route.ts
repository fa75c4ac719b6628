import type { RingtideError } from "@ringtide/common";

export type Method = "GET" | "POST";

export type MemoryWait = (memory: Promise<void>) => Promise<void>;

/** A request whose head has arrived. Its body can be read once, by one of its methods. */
export interface HttpRequest {
  /** HEAD counts as GET. */
  readonly method: Method;
  readonly path: string;
  /** May contain a password, so never log it. */
  readonly query: URLSearchParams;
  /** The client's address, as `host:port`. */
  readonly from: string;
  readonly isTls?: boolean;
  /** Aborted when the client disconnects before the response is complete. */
  readonly signal: AbortSignal;
  /** `name` is in lower case. */
  header(name: string): string | undefined;
  /**
   * Returns a signal that aborts if the client gives up waiting. It ignores a client that disconnects right after the first
   * call, because simple devices do not wait for a response, and expect their write to take effect. On an overloaded
   * node, such a client has more likely timed out before its connection was accepted, so it is not ignored.
   */
  abandoned(isOverloaded: boolean): AbortSignal;
  /**
   * The decompressed body, read as fast as the caller takes it. Throws if it stalls or expands beyond the limit.
   * `waitForMemory` wraps each wait for the node's limit on bodies, and may end it by rejecting.
   */
  chunks(waitForMemory?: MemoryWait): AsyncIterable<Uint8Array>;
  /** Like `chunks`, for a file of any format. It is not refused for starting like UTF-16 or gzip. */
  binaryChunks(): AsyncIterable<Uint8Array>;
  /** Declares that the route still holds only this much of the chunks, so that other requests can use the memory. */
  keepOnly(bytes: number): void;
  /** Declares that the route holds this much more, such as what it decompresses. Throws OVERLOADED at the node's limit. */
  keepAlso(bytes: number): void;
  /** The whole body, in any format. Throws at once if it is longer than `maxBytes`. */
  bytes(maxBytes: number): Promise<Uint8Array>;
  /** The whole body as text. Throws at once if it is longer than `maxBytes`. */
  text(maxBytes: number): Promise<string>;
  /** The whole body, parsed. Throws if it is longer than `maxBytes`, nested too deeply or not JSON. */
  json(maxBytes: number): Promise<unknown>;
}

export interface HttpResponse {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * An iterable is sent as fast as the client reads. If it throws, the connection is cut, so the client sees an error.
   * It may overwrite a chunk once it is asked for the next one.
   */
  readonly body?: string | Uint8Array | AsyncIterable<string | Uint8Array>;
  /** Set for a request that was rejected because of overload. It replaces the default of `Retry-After`. */
  readonly retryAfterMs?: number | undefined;
  /** Called when an iterable body has ended. HTTP/1.0 has no trailers. */
  readonly trailers?: () => Readonly<Record<string, string>>;
}

interface RouteBase {
  readonly path: string;
  readonly methods: readonly Method[];
  /** Keeps the path out of the list on the 404 page, for routes that people do not call themselves. */
  readonly isUnlisted?: boolean;
  /**
   * Puts an error into the form of the route's protocol, with `status` as the usual HTTP status for it. It gets the
   * errors of the handler, the login and the limits. The server adds `Retry-After` to a 503.
   */
  errorResponse(error: RingtideError, status: number, request: HttpRequest): HttpResponse;
}

/** A probe such as `/ping`. Anyone gets its answer, even at the port's limit, so it must be cheap and change nothing. */
export interface PublicRoute extends RouteBase {
  readonly isPublic: true;
  handle(request: HttpRequest): HttpResponse | Promise<HttpResponse>;
}

export interface LoggedIn<Caller> {
  readonly caller: Caller;
  /** False if the caller was let in because the cluster has no passwords. */
  readonly hasPassword: boolean;
  /** Replaces the usual error for a request that may not be served without a password. */
  readonly refusal?: () => RingtideError;
}

/** A route whose handler runs after the login, which gives it the `Caller`. */
export interface UserRoute<Caller> extends RouteBase {
  readonly isPublic?: false;
  /**
   * Set if senders give up after a few seconds, so that the login may not wait long either. Such a request
   * ends soon by itself, so the server does not check whether its client has left, unless the route calls `abandoned`.
   */
  readonly hasDeadline?: boolean;
  /** Set if the bodies are Snappy blocks, which the route decompresses. It then takes no gzip. */
  readonly takesSnappy?: boolean;
  /** Replaces the port's login. The rules for foreign pages and for requests without a password still apply. */
  readonly logIn?: (request: HttpRequest) => Promise<LoggedIn<Caller>>;
  /**
   * Set if the responses never end by themselves. The server calls it when it drains, and closes their connections soon
   * after. It takes a half-close for a disconnect, because a quiet stream would notice that only much later.
   */
  endStreams?(reason: RingtideError): void;
  handle(request: HttpRequest, caller: Caller): HttpResponse | Promise<HttpResponse>;
}

export type Route<Caller> = PublicRoute | UserRoute<Caller>;
