export { describeLimits, engineLimits, MIN_ENGINE_BYTES } from "./execution/memory.ts";
export { type GatewayOptions, startGateway } from "./gateway.ts";
