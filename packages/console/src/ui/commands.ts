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

/** What sh changes inside double quotes. */
const SPECIAL_IN_DOUBLE_QUOTES = /["$`!\p{Cc}]|\\(?:\\|$)/u;

/**
 * Quotes a name, so that a copied command cannot run a stranger's text. The page does not know where the command will
 * run, so it prefers double quotes, which cmd.exe understands too. The other names are quoted only for sh.
 */
export function shellWord(text: string): string {
  if (/^[\w.:/-]+$/.test(text)) return text;
  return SPECIAL_IN_DOUBLE_QUOTES.test(text) ? `'${text.replaceAll("'", "'\\''")}'` : `"${text}"`;
}
