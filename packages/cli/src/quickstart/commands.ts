import { spawnSync } from "node:child_process";
import { printableLines, RingtideError } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { LAUNCHER } from "../installation.ts";

export const out = (text: string): void => {
  process.stdout.write(`${printableLines(text)}\n`);
};

export function heading(text: string): void {
  out(`\n== ${text}`);
}

/** The commands as users type them. In the installed package, these become `ringtide sql` and `ringtide nodetool`. */
const TYPED = { sql: "sbin/start-cli.sh", nodetool: "sbin/nodetool.sh" };

/** Prints one of the product's commands as the user would type it, and runs it. */
export function runCommand(command: keyof typeof TYPED, args: readonly string[]): void {
  out(`$ ${TYPED[command]} ${args.map(shellQuoted).join(" ")}`);
  // Credentials and TLS settings in the environment belong to another cluster.
  const { RINGTIDE_USER: _user, RINGTIDE_PASSWORD: _password, RINGTIDE_TLS_CA: _authorities, ...env } = process.env;
  const stdio = ["ignore", "inherit", "inherit"] as const;
  const words = ["--disable-warning=ExperimentalWarning", LAUNCHER, command, ...args];
  const result = spawnSync(process.execPath, words, { env, stdio: [...stdio] });
  if (result.status !== 0) {
    throw new RingtideError(
      "INTERNAL",
      `${TYPED[command]} failed with ${result.status ?? result.signal ?? result.error?.message}`,
    );
  }
}
