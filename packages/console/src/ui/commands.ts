import type { ConsoleLogin } from "@ringtide/proto";
import { addressesOf } from "./addresses.ts";

/**
 * Returns a command line that reaches the serving node. In the npm package, the bundler replaces script names with
 * subcommands of `ringtide`, so `script` must be a literal such as "sbin/nodetool.sh".
 */
export function commandLine(login: ConsoleLogin, script: string, rest: string): string {
  const [address] = addressesOf(login, "client");
  const flags = [
    ...(address === undefined ? [] : [`-h ${shellWord(address.host.replace(/[[\]]/g, ""))} -p ${address.port}`]),
    ...(login.tlsPorts.includes("client") ? ["--tls-ca ca.crt"] : []),
    ...(login.hasPassword ? ["-u root"] : []),
  ];
  return [script, ...flags, rest].join(" ");
}

export function nodetool(login: ConsoleLogin, rest: string): string {
  return commandLine(login, "sbin/nodetool.sh", rest);
}

/** Quotes a name for a POSIX shell, so that a copied command cannot run a stranger's text. */
export function shellWord(text: string): string {
  return /^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
