import { asClientError } from "@ringtide/cluster";
import type { UserRoute } from "@ringtide/http";
import type { Caller, EndpointHost } from "@ringtide/session";
import { errorJson } from "./formats.ts";
import { NEXT_PATH, readNextRequest } from "./request.ts";

const HEADERS = { "content-type": "application/json" };

/** Acknowledges a batch of a subscription, and returns the next one. */
export function subscriptionRoute({ calls }: Pick<EndpointHost, "calls">): UserRoute<Caller> {
  return {
    path: NEXT_PATH,
    methods: ["POST"],
    async handle(request, { node, principal }) {
      const next = { ...(await readNextRequest(request)), signal: request.signal };
      try {
        return { status: 200, headers: HEADERS, body: `${await node.sessions.subscriptions.next(principal, next)}\n` };
      } catch (error) {
        throw asClientError(error);
      }
    },
    errorResponse(error, status, { signal }) {
      if (!signal.aborted) calls.failed(error);
      return { status, headers: HEADERS, body: errorJson(error) };
    },
  };
}
