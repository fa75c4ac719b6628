export * from "./backups.ts";
export { callerMetadata, callJson, errorFromWire, jsonRequest, lacksMethod } from "./calls.ts";
export { decodeMessage, encodeMessage, type Init, type MessageType } from "./codec.ts";
export type * from "./copies.ts";
export { destinationUrl, requireAllowedDestination, withStore } from "./destinations.ts";
export * from "./exports.ts";
export * from "./generated/types.ts";
export type * from "./jobs.ts";
export type * from "./operator.ts";

/** The gRPC name of the service in proto/client.proto. */
export const CLIENT_SERVICE = "ringtide.v1.Client";

/** The versions of the client protocol that this version of Ringtide speaks. */
export const CLIENT_PROTOCOL = { min: 1, max: 1 } as const;

/** The gRPC name of the service in proto/sync.proto. */
export const SYNC_SERVICE = "ringtide.v1.Sync";

/** The versions of the protocol between clusters that this version of Ringtide speaks. */
export const SYNC_PROTOCOL = { min: 1, max: 2 } as const;
