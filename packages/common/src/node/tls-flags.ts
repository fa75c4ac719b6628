import { readFileSync } from "node:fs";
import { diskError } from "./disk-errors.ts";

/** A tool's TLS settings, or undefined for a plaintext connection. */
export type ToolTls = { readonly authorities?: string; readonly isUnverified?: boolean } | undefined;

/** The yargs flags for TLS, shared by all tools. */
export const TLS_FLAGS = {
  tls: { type: "boolean", default: false, describe: "use TLS and trust the system's CAs" },
  "tls-ca": {
    type: "string",
    describe: "use TLS and trust the CA in this file, such as ca.crt (or RINGTIDE_TLS_CA)",
  },
  "tls-unverified": {
    type: "boolean",
    default: false,
    describe: "use TLS without verifying the certificate; an attacker can impersonate the node",
  },
} as const;

interface TlsValues {
  readonly tls: boolean;
  readonly tlsCa?: string | undefined;
  readonly tlsUnverified: boolean;
}

/** Reads the flags and the environment. */
export function readTls(
  { tls, tlsCa, tlsUnverified }: TlsValues,
  environment: NodeJS.ProcessEnv = process.env,
): ToolTls {
  if (tlsUnverified) return { isUnverified: true };
  const file = tlsCa ?? environment["RINGTIDE_TLS_CA"] ?? "";
  if (file === "") return tls ? {} : undefined;
  try {
    return { authorities: readFileSync(file, "utf8") };
  } catch (error) {
    throw diskError("read", file, error);
  }
}
