import type { LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";

/** Returns the base URL of a node's `http_port` or `influx_port`. Nodes are numbered from 0. */
export function urlOf({ nodes }: LocalClusterState, port: "http" | "influx" = "http", node = 0): string {
  const address = nodes[node]?.[port];
  if (address === undefined) throw new Error(`node ${node} has no ${port} port`);
  return `http://${address}`;
}

/** Returns the header for basic authentication. */
export function basic(user: string, password: string): { readonly authorization: string } {
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}` };
}

/** For a response that must not fit into the buffers of its connection. */
export const UNCOMPRESSED = { "accept-encoding": "identity" } as const;

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

/** Sends a POST, or a GET if there is no body, and reads the whole response. */
export async function send(
  url: string,
  body?: string | Uint8Array,
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer> {
  const response = await fetch(url, { headers, ...(body !== undefined && { method: "POST", body }) });
  return { status: response.status, headers: response.headers, text: await response.text() };
}

/** Repeats a write after status 503, as senders do. On a busy machine, any write may take too long. */
export async function sendWithRetries(...request: Parameters<typeof send>): Promise<Answer> {
  let answer: Answer | undefined;
  await eventually("the write has a final response", async () => {
    answer = await send(...request);
    return answer.status !== 503;
  });
  return answer as Answer;
}
