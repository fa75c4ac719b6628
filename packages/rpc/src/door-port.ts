import type { Server } from "node:net";
import {
  type Address,
  asRingtideError,
  type Config,
  DOORS,
  type DoorName,
  doorSettings,
  hasCode,
  type Logger,
} from "@ringtide/common";
import type { Port, PortOpener, PortProtocol } from "./port.ts";

/** Makes the server listen on an external port. Returns undefined if the port is disabled or cannot be opened. */
export type OpenDoorPort = (server: Server, protocol: PortProtocol) => Promise<Port | undefined>;

export function doorPort(config: Config, door: DoorName, ports: PortOpener, logger: Logger): OpenDoorPort {
  return (server, protocol) => openOptional(config, door, logger, (address) => ports.open(server, address, protocol));
}

/**
 * Opens an optional port. If that fails, for example because it is in use, the node logs a warning and runs without it.
 */
export async function openOptional<T>(
  config: Config,
  door: DoorName,
  logger: Logger,
  open: (address: Address) => Promise<T>,
): Promise<T | undefined> {
  const { address } = doorSettings(config, door);
  if (address.port === 0) return undefined;
  try {
    return await open(address);
  } catch (error) {
    if (hasCode(error, "SHUTTING_DOWN")) throw error;
    const { port, callers } = DOORS[door];
    const fields = { ...address, reason: asRingtideError(error).message };
    logger.warn(`not listening for ${callers}: cannot open ${port}; choose another port`, fields);
    return undefined;
  }
}
