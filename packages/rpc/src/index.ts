export { listenWhenFree } from "./busy-ports.ts";
export type { CallTls, ClientTls } from "./call-tls.ts";
export { Certificates, certificateState } from "./certificates.ts";
export { ConnectionBudget, PeerBudget, remoteOf, SPARE_CONNECTIONS_PER_PORT } from "./connection-budget.ts";
export { endpointPort, type OpenEndpointPort, openOptional } from "./endpoint-port.ts";
export type { CertificateValidity } from "./key-material.ts";
export type { FallbackConnection, FallbackProtocol } from "./listener.ts";
export { createNet, type NetOptions } from "./net.ts";
export { type Port, PortOpener, type PortRules, type PortTls, TLS_ONLY } from "./port.ts";
