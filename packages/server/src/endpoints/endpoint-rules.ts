import { resolve } from "node:path";
import { type Clock, type Config, type EndpointName, endpointSettings, type Logger } from "@ringtide/common";
import { CLIENT_SERVICE, SYNC_SERVICE } from "@ringtide/proto";
import { Certificates, type NetOptions, type PortRules, type PortTls } from "@ringtide/rpc";
import { clientPortsOf, type OpenFileBudget, peerBudgetWithoutLimit } from "../open-file-budget.ts";

/** Which connections each port accepts, and the settings for calls to other nodes. */
export interface EndpointRules {
  readonly net: Pick<NetOptions, "rulesOf" | "tls" | "compresses" | "ownPorts">;
  readonly certificates: Certificates | undefined;
  readonly of: (endpoint: EndpointName) => PortRules;
}

/** Reads the allowlists and, if TLS is on, the certificates. Throws CONFIG_INVALID_VALUE if they are unusable. */
export async function openEndpointRules(
  config: Config,
  home: string,
  environment: { readonly clock: Clock; readonly logger: Logger },
  openFiles: OpenFileBudget | undefined,
): Promise<EndpointRules> {
  const { tls, internalAllow } = config;
  const certificates = tls === "off" ? undefined : await openCertificates(config, home, environment);
  const tlsOf = (asksCertificate: boolean): { readonly tls?: PortTls } =>
    certificates === undefined ? {} : { tls: { certificates, isRequired: tls === "required", asksCertificate } };
  const peers = openFiles?.peers ?? peerBudgetWithoutLimit();
  const internal = { allowed: internalAllow, peers, ...tlsOf(true) };
  const rulesOf = (endpoint: EndpointName) => ({
    allowed: endpointSettings(config, endpoint).allowed,
    budget: openFiles?.connections,
    ...tlsOf(false),
  });
  const endpoints = new Map([
    [CLIENT_SERVICE, rulesOf("client")],
    [SYNC_SERVICE, rulesOf("sync")],
  ]);
  return {
    net: {
      rulesOf: (service) => endpoints.get(service) ?? internal,
      // The node connects to its peers before it opens its client ports.
      ownPorts: clientPortsOf(config),
      compresses: config.rpcCompressionEnable,
      ...(certificates !== undefined && { tls: { certificates, isOptional: tls === "optional" } }),
    },
    certificates,
    of: rulesOf,
  };
}

function openCertificates(
  { tlsCertificate, tlsKey, tlsAuthorities, clusterRpcIp }: Config,
  home: string,
  environment: { readonly clock: Clock; readonly logger: Logger },
): Promise<Certificates> {
  const files = {
    tls_certificate: resolve(home, tlsCertificate),
    tls_key: resolve(home, tlsKey),
    tls_authorities: resolve(home, tlsAuthorities),
  };
  return Certificates.open({ files, host: clusterRpcIp, ...environment });
}
