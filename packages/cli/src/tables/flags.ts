import { readFileSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { createSecureContext } from "node:tls";
import { asRingtideError, parseAddress, RingtideError } from "@ringtide/common";
import { machineMemory, nodesToAsk, readTls, TLS_FLAGS } from "@ringtide/common/node";
import { SESSION_FLAGS } from "@ringtide/program";
import { engineLimits, type GatewayOptions, MIN_ENGINE_BYTES } from "@ringtide/tables";
import type { ArgumentsCamelCase, InferredOptionTypes } from "yargs";
import { HOME, hasPackage, tablesArchive } from "../installation.ts";

export const TABLES_PORT = 15432;
/** Begins the last line that the gateway prints when it starts. Its launchers wait for that line. */
export const READY = "ready: ";

/** Node.js runs a longer timer at once. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const;
const count = (describe: string) => ({ type: "number", requiresArg: true, describe }) as const;

/** The flags of tables.sh and of setup.sh tables. */
export const TABLES_FLAGS = {
  host: { ...SESSION_FLAGS.host, describe: "nodes to connect to: HOST or HOST:PORT, separated by commas" },
  port: SESSION_FLAGS.port,
  ...TLS_FLAGS,
  consistency: { choices: ["strong", "mid", "weak"], describe: "read consistency (default: the node's)" },
  listen: { ...text("address for PostgreSQL clients"), default: `127.0.0.1:${TABLES_PORT}` },
  "listen-cert": { ...text("require TLS of clients, with this certificate"), implies: "listen-key" },
  "listen-key": { ...text("the private key of that certificate"), implies: "listen-cert" },
  "needs-password": { type: "boolean", default: true, describe: "refuse other machines until root has a password" },
  files: text("directory whose CSV files are tables in the schema files, for all users"),
  "max-connections": { ...count("maximum number of client connections"), default: 100 },
  "max-engines": count(
    "maximum number of DuckDB processes; each runs one statement at a time (default: 2 to 4, by memory)",
  ),
  "engine-memory": text("memory limit of each DuckDB process, in bytes, MiB or GiB (default: 1GiB or more, by memory)"),
  "max-scan-rows": { ...count("maximum number of rows that a statement reads"), default: 100_000_000 },
  timeout: { ...count("statement timeout in ms"), default: 300_000 },
} as const;

export type TablesFlags = ArgumentsCamelCase<InferredOptionTypes<typeof TABLES_FLAGS>>;

const invalid = (message: string): RingtideError => new RingtideError("CONFIG_INVALID_VALUE", message);

/** Validates the flags, and reads the files that they name. */
export function gatewayOptionsOf(flags: TablesFlags): Omit<GatewayOptions, "logger"> {
  for (const name of ["max-connections", "max-engines", "max-scan-rows", "timeout"] as const) {
    const value = flags[name];
    if (value !== undefined && (!Number.isSafeInteger(value) || value < 1))
      throw invalid(`--${name} must be a positive integer`);
  }
  const engineBytes = flags.engineMemory === undefined ? undefined : parseMemory(flags.engineMemory);
  if (flags.timeout > MAX_TIMEOUT_MS) throw invalid(`--timeout must be at most ${MAX_TIMEOUT_MS}`);
  if (flags.files !== undefined && !statSync(flags.files, { throwIfNoEntry: false })?.isDirectory())
    throw invalid(`--files ${flags.files} is not a directory`);
  return {
    cluster: { addresses: nodesToAsk(flags), tls: readTls(flags) },
    consistency: flags.consistency,
    listen: parseAddress(flags.listen),
    tls: readCertificate(flags),
    needsPassword: flags.needsPassword,
    filesDir: flags.files === undefined ? undefined : resolve(flags.files),
    maxConnections: flags.maxConnections,
    ...engineLimits(machineMemory().totalBytes, flags.maxEngines, engineBytes),
    maxScanRows: flags.maxScanRows,
    timeoutMs: flags.timeout,
  };
}

function parseMemory(size: string): number {
  const [, amount, mebibytes, gibibytes] = /^([\d.]+) ?(?:(?:(M)|(G))(?:i?B)?)?$/i.exec(size) ?? [];
  const bytes = Math.floor(Number(amount) * (mebibytes ? 1024 ** 2 : 1) * (gibibytes ? 1024 ** 3 : 1));
  if (Number.isSafeInteger(bytes) && bytes >= MIN_ENGINE_BYTES) return bytes;
  throw invalid(`--engine-memory ${size}: expected a size of at least 256MiB, such as 2GiB`);
}

function readCertificate({ listenCert, listenKey }: TablesFlags): GatewayOptions["tls"] {
  if (listenCert === undefined || listenKey === undefined) return undefined;
  try {
    const pair = { cert: readFileSync(listenCert, "utf8"), key: readFileSync(listenKey, "utf8") };
    if (pair.cert === "" || pair.key === "") throw invalid("a file is empty");
    createSecureContext(pair);
    return pair;
  } catch (error) {
    throw invalid(`--listen-cert and --listen-key must be matching PEM files: ${asRingtideError(error).message}`);
  }
}

/** Throws unless the optional dependencies of the gateway are installed. */
export function requireEngines(): void {
  const missing = ["@duckdb/node-api", "@electric-sql/pglite"].filter((name) => !hasPackage(name));
  if (missing.length === 0) return;
  const archive = tablesArchive();
  const remedy =
    archive === undefined
      ? "repeat Ringtide's npm install with --include=optional"
      : `unpack ${archive} in ${dirname(HOME)}, over the first archive`;
  throw new RingtideError(
    "SETUP_FAILED",
    `tables.sh needs ${missing.join(" and ")}, which this installation lacks: ${remedy}`,
  );
}
