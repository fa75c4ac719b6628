export interface HttpPost {
  readonly url: URL;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** An HTTP proxy, with its login. */
  readonly proxy?: URL | undefined;
  /** Whether to wait for the body of the response. */
  readonly readsBody?: boolean;
  readonly signal: AbortSignal;
}

export interface HttpResponse {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** Empty without `readsBody`. A long body is truncated. */
  readonly body: string;
}

/** Outgoing HTTP requests. */
export interface HttpClient {
  /**
   * Sends one request, and returns the response. It follows no redirect. Rejects with the signal's
   * reason, or with NET_UNREACHABLE if there is no response. That error quotes neither the URL nor a header.
   */
  post(request: HttpPost): Promise<HttpResponse>;
}
