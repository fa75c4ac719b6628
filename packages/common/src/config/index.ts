export {
  addressText,
  isHost,
  isLoopback,
  isUnspecified,
  parseAddress,
  parseSeed,
  type Seed,
  seedText,
} from "./addresses.ts";
export * from "./agreement.ts";
export * from "./check-start.ts";
export { CLUSTER_KEYS } from "./cluster-keys.ts";
export { bindHostOf, type EndpointSettings, endpointSettings } from "./endpoint-settings.ts";
export { ENDPOINT_NAMES, ENDPOINTS, type EndpointName } from "./endpoints.ts";
export * from "./load.ts";
export { memoryShares } from "./memory.ts";
export type { Network } from "./networks.ts";
export * from "./render.ts";
export { type Config, type ConfigFile, LIVE_KEYS, SECRET_KEYS } from "./schema.ts";
export { editDistance, parseFlags, type Setting } from "./settings.ts";
