import type { Settings } from "node:http2";
import type { PortTls } from "./port.ts";
import { PortSetting } from "./settings.ts";

/*
 * A port announces TLS support in the settings that start every HTTP/2 connection. That is how a node with
 * `tls=optional` learns whether a peer supports TLS before it sends any call. Nodes without TLS ignore the setting.
 */

const TAKES_TLS = 1;
const REQUIRES_TLS = 2;

/** Returns the settings with which a port announces its TLS mode. */
export function announceTls(tls: PortTls | undefined): NonNullable<Settings["customSettings"]> {
  return tls === undefined ? {} : { [PortSetting.tls]: tls.isRequired ? REQUIRES_TLS : TAKES_TLS };
}

/** Returns the TLS mode that a peer announced. */
export function announcedTls({ customSettings }: Settings): "none" | "optional" | "required" {
  const value = customSettings?.[PortSetting.tls];
  if (value === undefined) return "none";
  return value === REQUIRES_TLS ? "required" : "optional";
}
