export interface HttpPost {
  readonly url: URL;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly signal: AbortSignal;
}

/** Outgoing HTTP requests. */
export interface HttpClient {
  /**
   * Sends one request, and returns the status of the response. It follows no redirect. Rejects with the signal's
   * reason, or with NET_UNREACHABLE if there is no response. That error quotes neither the URL nor a header.
   */
  post(request: HttpPost): Promise<number>;
}
