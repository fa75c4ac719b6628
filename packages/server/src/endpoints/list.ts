import type { Compression, EndpointName, Net } from "@ringtide/common";
import { mqttEndpoint } from "@ringtide/ingest";
import { iotdbEndpoint } from "@ringtide/iotdb";
import type { Endpoint } from "@ringtide/session";
import { syncEndpoint } from "@ringtide/sync-server";
import type { NodeMetrics } from "../monitoring/node-metrics.ts";
import { monitoringPages } from "../monitoring/pages.ts";
import type { Readiness } from "../readiness.ts";
import { clientEndpoint } from "./client-endpoint.ts";
import { httpEndpoints } from "./http/endpoints.ts";

/** What this package's listeners need from the node, in addition to `EndpointHost`. */
export interface EndpointParts {
  readonly net: Net;
  readonly compression: Compression;
  readonly readiness: Readiness;
  readonly metrics: NodeMetrics;
  readonly dataDirectory: string;
}

/** Returns all listeners of a node, in the order in which they open. */
export function endpointsOf(
  parts: EndpointParts,
  isOwnMachine: (host: string) => boolean,
): Readonly<Record<EndpointName, Endpoint>> {
  const { net, compression, readiness, metrics, dataDirectory } = parts;
  return {
    ...httpEndpoints(monitoringPages(metrics, readiness, isOwnMachine), readiness, dataDirectory),
    client: clientEndpoint(net, readiness),
    iotdb: iotdbEndpoint,
    mqtt: mqttEndpoint,
    sync: syncEndpoint(net, compression),
  };
}
