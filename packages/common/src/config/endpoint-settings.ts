import type { Address } from "../ports/index.ts";
import { ENDPOINTS, type EndpointName } from "./endpoints.ts";
import type { Network } from "./networks.ts";
import { type Config, fieldName } from "./schema.ts";

/** The configured address and allowlist of one external port. */
interface EndpointSettings {
  /** The listen address. Port 0 means that the port is disabled. */
  readonly address: Address;
  /** The allowlist. An empty list allows all addresses. */
  readonly allowed: readonly Network[];
}

export function endpointSettings(config: Config, endpoint: EndpointName): EndpointSettings {
  const { port, address, enable, allow } = ENDPOINTS[endpoint];
  const isEnabled = enable === undefined || config[fieldName(enable)];
  return {
    address: { host: config[fieldName(address)] || bindHostOf(config), port: isEnabled ? config[fieldName(port)] : 0 },
    allowed: config[fieldName(allow)],
  };
}

/** Returns the listen host for ports that have no address key of their own. */
export function bindHostOf({ bindAddress, clusterRpcIp }: Config): string {
  return bindAddress === "" ? clusterRpcIp : bindAddress;
}
