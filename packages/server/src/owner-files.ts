import { randomBytes } from "node:crypto";
import { open } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type Config, type Disk, endpointSettings, isUnspecified } from "@ringtide/common";
import { protectFile } from "@ringtide/common/node";
import type { OwnerEndpoint } from "@ringtide/proto";

/* The files in the data directory with which its owner's programs find this node and authenticate. */

const KEY_BYTES = 32;

/** Writes and returns a key that the owner of the data directory may use as root's password until the node restarts. */
export async function issueOwnerKey(disk: Disk, dataDirectory: string): Promise<string> {
  const key = randomBytes(KEY_BYTES).toString("hex");
  await writePrivate(disk, join(dataDirectory, "owner-key"), key);
  return key;
}

/**
 * Call this when all ports are open, and after `issueOwnerKey`: `ringtide setup` and `local-cluster.sh` take the new file as
 * the sign that the node has started.
 */
export async function writeOwnerEndpoint(disk: Disk, dataDirectory: string, endpoint: OwnerEndpoint): Promise<void> {
  await writePrivate(disk, join(dataDirectory, "owner-door.json"), JSON.stringify(endpoint));
}

/** The file is readable only by the owner, who can read the data anyway. */
async function writePrivate(disk: Disk, path: string, text: string): Promise<void> {
  const temporary = `${path}.new`;
  const file = await open(temporary, "w", 0o600);
  try {
    await protectFile(temporary);
    await file.writeFile(`${text}\n`);
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
}

/** Returns how local programs reach the client port. Relative paths are resolved against `home`. */
export function ownerEndpoint(config: Config, home: string): OwnerEndpoint {
  const { address, allowed } = endpointSettings(config, "client");
  const isSecured = config.tls === "required";
  // The certificate and the allowlist apply to the advertised address, not to loopback.
  const host = isSecured || allowed.length > 0 ? config.clusterRpcIp : loopbackOf(address.host);
  return {
    address: `${host.includes(":") ? `[${host}]` : host}:${address.port}`,
    ...(isSecured && { authorities: resolve(home, config.tlsAuthorities) }),
  };
}

/** A wildcard bind address cannot be dialed, so use loopback instead. */
function loopbackOf(host: string): string {
  if (!isUnspecified(host)) return host;
  return host === "::" ? "::1" : "127.0.0.1";
}
