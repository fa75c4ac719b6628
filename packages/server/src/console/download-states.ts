/* Remembers how downloads have ended. A browser does not tell that to the page that started them. */

import { asRingtideError, RingtideError } from "@ringtide/common";
import type { HttpResponse } from "@ringtide/http";
import type { DownloadState } from "@ringtide/proto";
import type { Caller } from "@ringtide/session";

/** Beyond this, the oldest download is forgotten. */
const MAX_DOWNLOADS = 256;
const MAX_MESSAGE_LENGTH = 1000;
const CALL = "download-state";
const CALL_MS = 2000;

type Body = AsyncIterable<string | Uint8Array>;

export class DownloadStates {
  readonly #states = new Map<string, DownloadState>();

  /** Returns the response of `send`, and records how it ends. */
  async follow(ticket: string, caller: Caller, send: () => Promise<HttpResponse>): Promise<HttpResponse> {
    const key = keyOf(ticket, caller);
    const states = this.#states;
    states.set(key, { state: "running" });
    for (const oldest of states.keys()) if (states.size > MAX_DOWNLOADS) states.delete(oldest);
    caller.node.cluster.consoleCalls.handle(CALL, async (asked: string) => states.get(asked));
    const end = (error?: unknown): void => {
      if (states.get(key)?.state === "running")
        states.set(key, error === undefined ? { state: "done" } : failed(error));
    };
    const response = await send().catch((error: unknown) => {
      end(error);
      throw error;
    });
    const { body } = response;
    if (typeof body === "object" && Symbol.asyncIterator in body) return { ...response, body: watched(body, end) };
    end();
    return response;
  }

  /** A load balancer may have sent the download to another node. */
  async find(ticket: string, caller: Caller): Promise<DownloadState> {
    const key = keyOf(ticket, caller);
    const own = this.#states.get(key);
    if (own !== undefined) return own;
    const { consoleCalls } = caller.node.cluster;
    const answers = await Promise.allSettled(
      consoleCalls.peers.map((peer) => consoleCalls.ask<DownloadState>(peer, CALL, key, CALL_MS)),
    );
    const [found] = answers.flatMap((answer) => (answer.status === "fulfilled" ? (answer.value ?? []) : []));
    return found ?? { state: "unknown" };
  }
}

/** An error may name paths, so only the user of a download finds it. */
function keyOf(ticket: string, { principal }: Caller): string {
  return JSON.stringify([principal.name, ticket]);
}

function failed(error: unknown): DownloadState {
  const { code, message } = asRingtideError(error);
  return { state: "failed", error: { code, message: message.slice(0, MAX_MESSAGE_LENGTH) } };
}

/** A generator would not pass on its end to a body that was never read. */
function watched(body: Body, end: (error?: unknown) => void): Body {
  const chunks = body[Symbol.asyncIterator]();
  const iterator: AsyncIterator<string | Uint8Array> = {
    next: async () => {
      const step = await chunks.next().catch((error: unknown) => {
        end(error);
        throw error;
      });
      if (step.done === true) end();
      return step;
    },
    return: async () => {
      end(new RingtideError("QUERY_CANCELLED", "it was canceled in the browser, or its connection was lost"));
      await chunks.return?.();
      return { done: true, value: undefined };
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
