import type { Address } from "../ports/index.ts";
import { DOORS, type DoorName } from "./doors.ts";
import type { Network } from "./networks.ts";
import { type Config, fieldName } from "./schema.ts";

/** The configured address and allowlist of one external port. */
export interface DoorSettings {
  /** The listen address. Port 0 means that the port is disabled. */
  readonly address: Address;
  /** The allowlist. An empty list allows all addresses. */
  readonly allowed: readonly Network[];
}

export function doorSettings(config: Config, door: DoorName): DoorSettings {
  const { port, address, enable, allow } = DOORS[door];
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
