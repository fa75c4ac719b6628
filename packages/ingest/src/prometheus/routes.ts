import { counted, RingtideError } from "@ringtide/common";
import {
  type HttpRequest,
  type HttpResponse,
  prometheusDatabase,
  prometheusFailure,
  type Route,
  SnappyBody,
} from "@ringtide/http";
import type { Caller, EndpointHost, WriteSender } from "@ringtide/session";
import { nameCacheOf } from "../lines/name-cache.ts";
import { BatchWriter } from "../rows/batch-writer.ts";
import { type MessageOutcome, MessageWrite, type RemoteWriteParts } from "./message-write.ts";

/** The second path is that of InfluxDB 1.x. */
const PATHS = ["/api/v1/write", "/api/v1/prom/write"];
const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;
const MESSAGE_TYPE = "prometheus.WriteRequest";

/** Returns the routes of Prometheus's remote write 1.0. */
export function remoteWriteRoutes(host: EndpointHost): readonly Route<Caller>[] {
  const parts = { host, cache: nameCacheOf(host), writer: new BatchWriter(host, "prometheus") };
  return PATHS.map(
    (path): Route<Caller> => ({
      path,
      methods: ["POST"],
      hasDeadline: true,
      takesSnappy: true,
      handle: (request: HttpRequest, caller: Caller) => write(parts, request, caller),
      errorResponse: (error, status) => failure(host, error, status),
    }),
  );
}

async function write(parts: RemoteWriteParts, request: HttpRequest, caller: Caller): Promise<HttpResponse> {
  const { host } = parts;
  // Read as version 1.0, a message of version 2.0 would look empty, and be acknowledged.
  const [, type = MESSAGE_TYPE] = /;\s*proto\s*=\s*"?([^";\s]*)/i.exec(request.header("content-type") ?? "") ?? [];
  if (type !== MESSAGE_TYPE) {
    const message = `only remote write 1.0 is supported: set protobuf_message: ${MESSAGE_TYPE}`;
    return failure(host, new RingtideError("REQUEST_INVALID", message), 415);
  }
  const { cluster, sessions } = caller.node;
  const { database, policy } = prometheusDatabase(request);
  const message = new MessageWrite(parts, caller, cluster.metaState.policies.pathOf(database, policy));
  const sender: WriteSender = {
    user: caller.principal.name,
    protocol: "prometheus",
    abandoned: (isOverloaded) => request.abandoned(isOverloaded),
  };
  const body = await sessions.writeGate.receive(sender, () =>
    SnappyBody.read(request, MAX_MESSAGE_BYTES, "lower max_samples_per_send in the queue_config of remote_write"),
  );
  const act = async (): Promise<MessageOutcome> => message.run(await body.decompress(host.clock));
  return responseTo(await sessions.writeGate.run(sender, body.messageBytes, act));
}

/** Prometheus drops a request after status 4xx, and repeats it after 5xx. */
function responseTo({ samples, written, losses }: MessageOutcome): HttpResponse {
  const [first] = losses;
  if (first === undefined) return { status: 204 };
  const [loss, example] = first;
  const isForbidden = written === 0 && losses.size === 1 && loss === "NO_PERMISSION";
  const message = `refused ${samples - written} of ${counted(samples, "sample")}, and wrote ${written}. The first: ${example}`;
  const code = loss === "expired" || loss === "timeCollided" ? "TIME_OUT_OF_RANGE" : loss;
  return prometheusFailure({ code, message }, isForbidden ? 403 : 400);
}

/** Counts a request that failed as a whole, and returns its response. */
function failure({ calls, protocols }: EndpointHost, error: RingtideError, status: number): HttpResponse {
  calls.failed(error);
  protocols.refused("prometheus", error.code, 1, error.message);
  return prometheusFailure(error, status);
}
