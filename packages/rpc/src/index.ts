export { listenWhenFree } from "./busy-ports.ts";
export type { CallTls, ClientTls } from "./call-tls.ts";
export { Certificates } from "./certificates.ts";
export { doorPort, type OpenDoorPort, openOptional } from "./door-port.ts";
export type { Guest, Guests } from "./listener.ts";
export { createNet, type NetOptions } from "./net.ts";
export { type Port, PortOpener, type PortRules, type PortTls, TLS_ONLY } from "./port.ts";
