import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { createAuthority, createCertificate, type Issued } from "@ringtide/certs";
import { RingtideError } from "@ringtide/common";
import { allowedFileName, createDisk, protectFile, protectNewDirectory } from "@ringtide/common/node";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const AUTHORITY_DAYS = 3650;
/** Added to every certificate, because a node connects to itself by these names. */
const LOCAL = ["localhost", "127.0.0.1", "::1"];

export interface Order {
  readonly directory: string;
  /** Host names and addresses, as in cluster_rpc_ip. */
  readonly hosts: readonly string[];
  readonly days: number;
  readonly nowMs: number;
}

export interface Made {
  readonly isNewAuthority: boolean;
  /** The file name of each host, without the extension. */
  readonly names: ReadonlyMap<string, string>;
  readonly until: Date;
}

/** Creates a certificate for each host, and the certificate authority if the directory has none. */
export async function makeCertificates({ directory, hosts, days, nowMs }: Order): Promise<Made> {
  await protectNewDirectory(directory);
  await mkdir(directory, { recursive: true });
  const fromMs = nowMs - HOUR_MS; // allows for clock skew between the nodes
  const isNewAuthority = !hasAuthority(directory);
  if (isNewAuthority) await write(directory, "ca", await createAuthority({ fromMs, days: AUTHORITY_DAYS }));
  const authority = await readAuthority(directory);
  const authorityEndsMs = Date.parse(new X509Certificate(authority.certificate).validTo);
  if (authorityEndsMs < nowMs + DAY_MS)
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `${join(directory, "ca.crt")} expires on ${new Date(authorityEndsMs).toISOString()}: create new certificates in another directory`,
    );
  // A certificate must not outlive its authority.
  const validDays = Math.min(days, (authorityEndsMs - fromMs) / DAY_MS);
  const names = new Map(hosts.map((host) => [host, allowedFileName(host.replaceAll(":", "-"))]));
  for (const [host, name] of names) {
    const all = [...new Set([host, ...LOCAL])];
    await write(directory, name, await createCertificate(authority, all, { fromMs, days: validDays }));
  }
  return { isNewAuthority, names, until: new Date(fromMs + validDays * DAY_MS) };
}

function hasAuthority(directory: string): boolean {
  const [certificate, key] = ["ca.crt", "ca.key"].map((name) => existsSync(join(directory, name)));
  if (certificate !== key)
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `${directory} has only one of ca.crt and ca.key: restore the other, or use another directory`,
    );
  return certificate === true;
}

async function readAuthority(directory: string): Promise<Issued> {
  const [certificate, key] = await Promise.all([
    readFile(join(directory, "ca.crt"), "utf8"),
    readFile(join(directory, "ca.key"), "utf8"),
  ]);
  return { certificate, key };
}

async function write(directory: string, name: string, { certificate, key }: Issued): Promise<void> {
  await replaceFile(join(directory, `${name}.key`), key, 0o600);
  await replaceFile(join(directory, `${name}.crt`), certificate, 0o644);
  await createDisk().syncDir(directory);
}

/** Replaces a file atomically: a crash leaves either the old or the new content. */
async function replaceFile(path: string, text: string, mode: number): Promise<void> {
  const temporary = `${path}.new`;
  const file = await open(temporary, "w", mode);
  try {
    await file.chmod(mode); // a file left by a crash would keep its old mode
    if (mode === 0o600) await protectFile(temporary);
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await createDisk().rename(temporary, path);
}
