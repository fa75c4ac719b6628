import { Agent, request } from "node:http";
import { gunzipSync } from "node:zlib";

/** Whether all clients ask for gzip in GET requests, as those of Go do, and how many responses have had it. */
export const gzip = { isAccepted: false, responses: 0 };

/** A response whose status is not 2xx. */
export class HttpError extends Error {
  readonly status: number;

  constructor(request: string, status: number, body: string) {
    super(`${request.slice(0, 200)}: status ${status}, ${body.slice(0, 500)}`);
    this.status = status;
  }
}

/** An HTTP client for one local server, with keep-alive connections. */
export class HttpClient {
  readonly #host: string;
  readonly port: number;
  readonly #agent = new Agent({ keepAlive: true });

  constructor(port: number, host = "127.0.0.1") {
    this.#host = host;
    this.port = port;
  }

  /** Returns the response body. Rejects unless the status is 2xx. */
  call(method: "GET" | "POST", path: string, body?: Buffer): Promise<string> {
    return new Promise((resolve, reject) => {
      const headers = {
        ...(body !== undefined && { "content-length": body.length }),
        ...(method === "GET" && gzip.isAccepted && { "accept-encoding": "gzip" }),
      };
      const options = { host: this.#host, port: this.port, agent: this.#agent, method, path, headers };
      const sent = request(options, (response) => {
        const parts: Buffer[] = [];
        response.on("data", (part: Buffer) => parts.push(part));
        response.on("error", reject);
        response.on("end", () => {
          const isCompressed = response.headers["content-encoding"] === "gzip";
          if (isCompressed) gzip.responses++;
          const text = (isCompressed ? gunzipSync(Buffer.concat(parts)) : Buffer.concat(parts)).toString();
          const { statusCode = 0 } = response;
          if (statusCode >= 200 && statusCode < 300) resolve(text);
          else reject(new HttpError(`${method} ${path}`, statusCode, text));
        });
      });
      sent.on("error", reject);
      sent.end(body);
    });
  }

  /** True if a GET of this path succeeds. */
  answers(path: string): Promise<boolean> {
    return this.call("GET", path).then(
      () => true,
      () => false,
    );
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** Appends query parameters to a path. */
export function pathOf(path: string, parameters: Readonly<Record<string, string | number>>): string {
  const pairs = Object.entries(parameters).map(([key, value]): [string, string] => [key, String(value)]);
  return `${path}?${new URLSearchParams(pairs)}`;
}
