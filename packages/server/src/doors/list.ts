import type { Compression, DoorName, Net } from "@ringtide/common";
import { mqttDoor } from "@ringtide/ingest";
import { iotdbDoor } from "@ringtide/iotdb";
import type { Door } from "@ringtide/session";
import { syncDoor } from "@ringtide/sync-server";
import type { NodeMetrics } from "../monitoring/node-metrics.ts";
import { monitoringPages } from "../monitoring/pages.ts";
import type { Readiness } from "../readiness.ts";
import { clientDoor } from "./client-door.ts";
import { httpDoors } from "./http/doors.ts";

/** What this package's listeners need from the node, in addition to `DoorHost`. */
export interface DoorParts {
  readonly net: Net;
  readonly compression: Compression;
  readonly readiness: Readiness;
  readonly metrics: NodeMetrics;
  readonly dataDirectory: string;
}

/** Returns all listeners of a node, in the order in which they open. */
export function doorsOf(parts: DoorParts): Readonly<Record<DoorName, Door>> {
  const { net, compression, readiness, metrics, dataDirectory } = parts;
  return {
    ...httpDoors(monitoringPages(metrics, readiness), readiness, dataDirectory),
    client: clientDoor(net, readiness),
    iotdb: iotdbDoor,
    mqtt: mqttDoor,
    sync: syncDoor(net, compression),
  };
}
