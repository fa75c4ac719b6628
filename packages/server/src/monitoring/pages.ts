import { asRingtideError, hostOfPeer } from "@ringtide/common";
import { basicCredentials } from "@ringtide/common/node";
import type { ClientOrigin } from "@ringtide/session";
import type { Readiness } from "../readiness.ts";
import type { NodeMetrics } from "./node-metrics.ts";
import { stopProblem } from "./safe-to-stop.ts";

/** The client that requests a page. */
interface Visitor {
  readonly authorization: string | undefined;
  readonly origin: ClientOrigin;
  /** The request has the parameter `writes`. */
  readonly checksWrites?: boolean;
}

export interface Page {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

/** Page handlers by URL path. */
export type Pages = Readonly<Record<string, (visitor: Visitor) => Page | Promise<Page>>>;

export function textPage(status: number, text: string): Page {
  return { status, type: "text/plain; charset=utf-8", text: `${text}\n` };
}

const PROMETHEUS_TEXT = "text/plain; version=0.0.4; charset=utf-8";

/**
 * Returns the pages of the monitoring port. Scripts such as `deploy/kubernetes/update.sh` match the bodies "ready",
 * "safe to stop" and the prefix "not safe to stop", so do not reword them.
 */
export function monitoringPages(
  metrics: NodeMetrics,
  readiness: Readiness,
  isOwnMachine: (host: string) => boolean,
): Pages {
  // /safe-to-stop queries all nodes and needs no password, so concurrent requests share one result.
  let stopPage: Promise<Page> | undefined;
  return {
    "/metrics": async (visitor) => {
      const refusal = await refusalOf(visitor, readiness, isOwnMachine);
      return refusal ?? { status: 200, type: PROMETHEUS_TEXT, text: await metrics.render() };
    },
    "/health": ({ checksWrites }) => {
      const problem = checksWrites ? readiness.writeProblem() : undefined;
      return problem === undefined ? textPage(200, "the process works") : textPage(503, problem);
    },
    "/ready": ({ checksWrites }) => {
      const problem = (checksWrites ? readiness.writeProblem() : undefined) ?? readiness.problem();
      return problem === undefined ? textPage(200, "ready") : textPage(503, problem);
    },
    "/safe-to-stop": () => {
      stopPage ??= safeToStopPage(readiness).finally(() => {
        stopPage = undefined;
      });
      return stopPage;
    },
  };
}

async function safeToStopPage({ serving }: Readiness): Promise<Page> {
  if (serving === undefined) return textPage(503, "this node is starting and does not know its groups yet");
  const problem = stopProblem(serving.cluster.self, await serving.cluster.clusterStatus());
  return problem === undefined ? textPage(200, "safe to stop") : textPage(503, `not safe to stop: ${problem}`);
}

/**
 * Returns the error page for a client that may not read the metrics. Until the node serves clients, it cannot
 * check passwords, and only its own machine may.
 */
async function refusalOf(
  { authorization, origin }: Visitor,
  { serving }: Readiness,
  isOwnMachine: (host: string) => boolean,
): Promise<Page | undefined> {
  if (serving === undefined) {
    if (origin.isRelayed !== true && isOwnMachine(hostOfPeer(origin.from))) return undefined;
    return textPage(
      503,
      "this node is starting, and shows its metrics only on its own machine until it can check logins",
    );
  }
  const { sessions } = serving;
  try {
    const credentials = basicCredentials(authorization) ?? { user: "", password: "" };
    const principal = await sessions.logIn({ ...credentials, ...origin, isForMetrics: true });
    await sessions.require(principal, [{ privilege: "MONITOR" }], "/metrics");
    return undefined;
  } catch (error) {
    const { code, message } = asRingtideError(error);
    if (code === "UNAUTHENTICATED") return textPage(401, message);
    if (code === "NO_PERMISSION") return textPage(403, message);
    if (code === "OVERLOADED" || code === "NET_UNREACHABLE") return textPage(503, message);
    throw error;
  }
}
