import { closeSync, fstatSync, openSync, readFileSync } from "node:fs";
import { hasCode, RingtideError } from "../errors.ts";
import { askSecret, hasTerminal } from "./ask-secret.ts";
import { diskError } from "./disk-errors.ts";

/** Who calls a node. */
export interface Credentials {
  readonly user: string;
  readonly password: string;
}

/** The flags of all tools that call a node, as yargs reads them. `withPasswordFlag` prepares the command line. */
export const CREDENTIAL_FLAGS = {
  user: { alias: "u", type: "string", describe: "name of the user; also RINGTIDE_USER" },
  password: {
    type: "string",
    describe: "also -pw, RINGTIDE_PASSWORD; asked for when left out. As a flag it shows in the list of processes",
  },
  "password-file": {
    type: "string",
    describe: "a file with the password in its first line, which only you may read",
  },
} as const;

interface CredentialValues {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly passwordFile?: string | undefined;
}

/** The user of a caller who gives a password alone, as in IoTDB's tools. */
const DEFAULT_USER = "root";

/** Turns IoTDB's flag -pw into --password: yargs would read it as -p w. */
export function withPasswordFlag(argv: readonly string[]): string[] {
  const flags: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const argument = argv[i] ?? "";
    flags.push(argument === "-pw" ? `--password=${argv[++i] ?? ""}` : argument);
  }
  return flags;
}

/**
 * Finds out who calls, from flags and the environment. Asks for a missing password at the terminal. Without one it stays
 * empty: a cluster that asks for no passwords takes that. Undefined when nobody is named.
 */
export async function readCredentials(
  flags: CredentialValues,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<Credentials | undefined> {
  const { RINGTIDE_USER: usualUser = "", RINGTIDE_PASSWORD: usualPassword = "" } = environment;
  const named = flags.user || usualUser;
  // The password of the environment belongs to the user that is named there.
  const isUsual = usualPassword !== "" && (usualUser === "" || usualUser === named);
  const given = passwordOf(flags) ?? (isUsual ? usualPassword : undefined);
  if (given !== undefined) return { user: named || DEFAULT_USER, password: given };
  if (named === "") return undefined;
  return { user: named, password: hasTerminal() ? await askSecret(`Password of ${named}: `) : "" };
}

function passwordOf({ password, passwordFile }: CredentialValues): string | undefined {
  if (passwordFile === undefined) return password;
  if (password === undefined) return readPasswordFile(passwordFile);
  throw new RingtideError("CONFIG_CONFLICT", "--password and --password-file both give a password: leave one out");
}

/** Permissions of a file for its group and for all others. */
const OTHERS = 0o077;

/** The first line of a file. Refuses a file of this user that others may read, as ssh does with keys. */
export function readPasswordFile(path: string): string {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const { mode, uid } = fstatSync(file);
    if (uid === process.getuid?.() && (mode & OTHERS) !== 0)
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `others may use the password file ${path}: chmod 600 makes it yours alone`,
      );
    // Editors of Windows begin a file with a mark.
    return (
      readFileSync(file, "utf8")
        .replace(/^\ufeff/, "")
        .split(/\r?\n/, 1)[0] ?? ""
    );
  } catch (error) {
    throw diskError("read", path, error);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Tells a caller without a user or a password why the node refuses, and how to give them. Other errors stay as they are. */
export function explainRefusal(error: unknown, credentials: Credentials | undefined): unknown {
  if (!hasCode(error, "UNAUTHENTICATED")) return error;
  if (credentials?.password === "")
    return new RingtideError(
      "UNAUTHENTICATED",
      `the password of ${credentials.user} is missing: give it with --password-file FILE or in RINGTIDE_PASSWORD`,
      { cause: error },
    );
  if (credentials !== undefined) return error;
  return new RingtideError(
    "UNAUTHENTICATED",
    "this cluster has passwords: name a user with -u NAME, or with RINGTIDE_USER and RINGTIDE_PASSWORD",
    { cause: error },
  );
}

const BASIC = /^Basic +([A-Za-z0-9+/=]+)$/i;

/** Who asks for a page, by the header of HTTP's basic authentication. Undefined when nobody is named. */
export function basicCredentials(authorization: string | undefined): Credentials | undefined {
  const encoded = BASIC.exec(authorization ?? "")?.[1];
  if (encoded === undefined) return undefined;
  const [user = "", ...rest] = Buffer.from(encoded, "base64").toString("utf8").split(":");
  return { user, password: rest.join(":") };
}
