export { type GatewayOptions, startGateway } from "./gateway.ts";
