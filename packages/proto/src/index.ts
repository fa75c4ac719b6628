export * from "./backups.ts";
export {
  callerMetadata,
  callJson,
  errorFromWire,
  jsonRequest,
  lacksMethod,
  OLDEST_NODE_RELEASE,
  probeNodeRelease,
  relayMetadata,
  requireNodeRelease,
  SESSION_KEY,
} from "./calls.ts";
export { decodeMessage, encodeMessage, type Init, type MessageType } from "./codec.ts";
export type { BackupCommand } from "./commands/backups.ts";
export type { CopyCommand, CopyRequest } from "./commands/copies.ts";
export type {
  NamedCommand,
  OperatorCommand,
  OperatorCommandName,
  OperatorRequest,
  OperatorResponse,
} from "./commands/operator.ts";
export type { JsonObject } from "./commands/parse.ts";
export type * from "./console.ts";
export type * from "./console-dashboards.ts";
export type * from "./console-editor.ts";
export type * from "./console-import.ts";
export type * from "./copies.ts";
export { destinationUrl, requireAllowedDestination, withStore } from "./destinations.ts";
export type * from "./disks.ts";
export * from "./exports.ts";
export { FieldReader, fieldTag } from "./field-reader.ts";
export * from "./generated/types.ts";
export type * from "./jobs.ts";
export type * from "./mqtt-rules.ts";
export type * from "./operator.ts";
export type * from "./protocols.ts";
export type * from "./queries.ts";
export * from "./subscriptions.ts";
export type * from "./usage.ts";

/** The gRPC service name in proto/client.proto. */
export const CLIENT_SERVICE = "ringtide.v1.Client";

/** The client protocol versions that this release supports. */
export const CLIENT_PROTOCOL = { min: 1, max: 1 } as const;

/** The gRPC service name in proto/sync.proto. */
export const SYNC_SERVICE = "ringtide.v1.Sync";

/** The sync protocol versions that this release supports. Version 4 came with release 0.6.0. */
export const SYNC_PROTOCOL = { min: 4, max: 4 } as const;
