import { VERSION } from "@ringtide/common";
import { CREDENTIAL_FLAGS, TLS_FLAGS } from "@ringtide/common/node";
import yargs, { type Argv, type ParserConfigurationOptions } from "yargs";

const HELP_COLUMNS = 110;
const DEFAULT_PORT = 55560;

/** The flags of a program that opens a session. */
export const SESSION_FLAGS = {
  host: { alias: "h", type: "string", default: "127.0.0.1", describe: "node to connect to: HOST or HOST:PORT" },
  port: { alias: "p", type: "number", default: DEFAULT_PORT, describe: "client port of the node" },
  ...CREDENTIAL_FLAGS,
  ...TLS_FLAGS,
} as const;

/** Creates the parser of a script. The last of repeated flags wins, and a usage error exits with code 1. */
export function commandLine(script: string, argv: readonly string[], parsing?: Partial<ParserConfigurationOptions>) {
  return yargs([...argv])
    .scriptName(script)
    .parserConfiguration({ "duplicate-arguments-array": false, ...parsing })
    .showHelpOnFail(false, `run '${script} --help' for usage`)
    .version(VERSION)
    .wrap(HELP_COLUMNS);
}

/** Lists --help and --version after the flags defined so far. By default they come first. */
export const withHelpLast = <T>(parser: Argv<T>): Argv<T> => parser.help("help").version(VERSION);

export const isPort = (port: number): boolean => Number.isInteger(port) && port >= 1 && port <= 65_535;

export function checkPort(port: number): void {
  if (!isPort(port)) throw new Error("--port must be 1 to 65535");
}

/** Throws unless the flag is absent or a positive integer. */
export function checkCount(flag: string, count: unknown): void {
  if (count !== undefined && !(Number.isInteger(count) && Number(count) >= 1))
    throw new Error(`${flag} must be at least 1`);
}
