import type { Server } from "node:net";
import {
  type Address,
  asRingtideError,
  type Config,
  ENDPOINTS,
  type EndpointName,
  endpointSettings,
  hasCode,
  type Logger,
} from "@ringtide/common";
import type { Port, PortOpener, PortProtocol } from "./port.ts";

/** Makes the server listen on an external port. Returns undefined if the port is disabled or cannot be opened. */
export type OpenEndpointPort = (server: Server, protocol: PortProtocol) => Promise<Port | undefined>;

export function endpointPort(
  config: Config,
  endpoint: EndpointName,
  ports: PortOpener,
  logger: Logger,
): OpenEndpointPort {
  return (server, protocol) =>
    openOptional(config, endpoint, logger, (address) => ports.open(server, address, protocol));
}

/**
 * Opens an optional port. If that fails, for example because it is in use, the node logs a warning and runs without it.
 */
export async function openOptional<T>(
  config: Config,
  endpoint: EndpointName,
  logger: Logger,
  open: (address: Address) => Promise<T>,
): Promise<T | undefined> {
  const { address } = endpointSettings(config, endpoint);
  if (address.port === 0) return undefined;
  try {
    return await open(address);
  } catch (error) {
    if (hasCode(error, "SHUTTING_DOWN")) throw error;
    const { port, callers } = ENDPOINTS[endpoint];
    const fields = { ...address, reason: asRingtideError(error).message };
    logger.warn(`not listening for ${callers}: cannot open ${port}; choose another port`, fields);
    return undefined;
  }
}
