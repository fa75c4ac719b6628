export {
  addressText,
  hostOfPeer,
  isHost,
  isLoopback,
  isRelayed,
  isSameMachine,
  isUnspecified,
  PROXY_HEADERS,
  parseAddress,
  parseSeed,
  seedText,
} from "./addresses.ts";
export * from "./agreement.ts";
export * from "./check-start.ts";
export { CLUSTER_KEYS } from "./cluster-keys.ts";
export { bindHostOf, endpointSettings } from "./endpoint-settings.ts";
export { ENDPOINTS, type EndpointName } from "./endpoints.ts";
export * from "./load.ts";
export { memoryShares } from "./memory.ts";
export type { Network } from "./networks.ts";
export * from "./render.ts";
export { type Config, LIVE_KEYS, SECRET_KEYS } from "./schema.ts";
export { editDistance, parseFlags, type Setting } from "./settings.ts";
