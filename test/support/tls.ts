import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, createCertificate, type Issued } from "@ringtide/certs";
import { type LogFields, type Logger, nullLogger } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { Certificates } from "@ringtide/rpc";
import { onTestFinished } from "vitest";

const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

const validNow = () => ({ fromMs: Date.now() - HOUR_MS, days: 365 });
export const authority = await createAuthority(validNow());
export const foreignAuthority = await createAuthority(validNow());

export const LOCAL = ["localhost", "127.0.0.1", "::1"];

/** Writes the TLS files of a node on this machine, and returns its configuration keys. They last for the whole run. */
export async function localCertificateFiles(hosts = LOCAL): Promise<CertificateDirectory["files"]> {
  const files = filesIn(mkdtempSync(join(tmpdir(), "ringtide-tls-")));
  const { certificate, key } = await createCertificate(authority, hosts, validNow());
  writeFileSync(files.tls_certificate, certificate);
  writeFileSync(files.tls_key, key);
  writeFileSync(files.tls_authorities, authority.certificate);
  return files;
}

function filesIn(directory: string): Record<"tls_certificate" | "tls_key" | "tls_authorities", string> {
  return {
    tls_certificate: join(directory, "node.crt"),
    tls_key: join(directory, "node.key"),
    tls_authorities: join(directory, "ca.crt"),
  };
}

/** The three TLS files of a node, in a directory that is removed when the test ends. */
export class CertificateDirectory {
  readonly #directory = mkdtempSync(join(tmpdir(), "ringtide-tls-"));
  readonly files = filesIn(this.#directory);

  constructor() {
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
  }

  write({ certificate, key }: Issued, authorities = authority.certificate): void {
    const contents = { tls_certificate: certificate, tls_key: key, tls_authorities: authorities };
    for (const [name, text] of Object.entries(contents)) this.replace(name as keyof typeof contents, text);
  }

  replace(name: keyof CertificateDirectory["files"], text: string): void {
    writeFileSync(`${this.files[name]}.new`, text);
    renameSync(`${this.files[name]}.new`, this.files[name]);
  }
}

interface Given {
  readonly hosts?: readonly string[];
  readonly signedBy?: Issued;
  readonly trusts?: string;
  readonly logger?: Logger;
  readonly pollMs?: number;
}

/** Creates and loads the certificates of a node whose advertised host is the first of `hosts`. */
export async function certificatesOf(given: Given = {}, directory = new CertificateDirectory()): Promise<Certificates> {
  const { hosts = LOCAL, signedBy = authority, logger = nullLogger, pollMs = 10 } = given;
  directory.write(await createCertificate(signedBy, hosts, validNow()), given.trusts ?? signedBy.certificate);
  const [host = ""] = hosts;
  const opened = await Certificates.open({ files: directory.files, host, clock: systemClock, logger, pollMs });
  onTestFinished(() => opened.close());
  return opened;
}

export interface Line {
  readonly level: string;
  readonly message: string;
  readonly fields: LogFields;
}

/** Returns a logger that records its lines. */
export function keepLines(): { readonly logger: Logger; readonly lines: Line[] } {
  const lines: Line[] = [];
  const at =
    (level: string) =>
    (message: string, fields: LogFields = {}) =>
      void lines.push({ level, message, fields });
  const logger: Logger = { ...nullLogger, info: at("info"), warn: at("warn"), error: at("error") };
  return { logger, lines };
}
