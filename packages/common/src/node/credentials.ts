import { closeSync, fstatSync, openSync, readFileSync } from "node:fs";
import { hasCode, RingtideError } from "../errors.ts";
import { isToken } from "../privileges.ts";
import { askSecret, hasTerminal } from "./ask-secret.ts";
import { diskError } from "./disk-errors.ts";

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

/** The yargs flags for credentials, shared by all tools. Pass the command line through `withPasswordFlag` first. */
export const CREDENTIAL_FLAGS = {
  user: { alias: "u", type: "string", describe: "user name (or RINGTIDE_USER)" },
  password: {
    type: "string",
    describe:
      "password or token (or -pw, RINGTIDE_PASSWORD); prompted for if omitted. The flag is visible in the process list",
  },
  "password-file": {
    type: "string",
    describe: "file with the password on its first line, readable only by you",
  },
} as const;

interface CredentialValues {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly passwordFile?: string | undefined;
}

/** The user when only a password is given, as in IoTDB's tools. A token identifies its user. */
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
 * Reads credentials from flags and the environment, or returns undefined if none are given. Prompts for a missing
 * password. Without a terminal the password stays empty, which a cluster without passwords accepts.
 */
export async function readCredentials(
  flags: CredentialValues,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<Credentials | undefined> {
  const { RINGTIDE_USER: usualUser = "", RINGTIDE_PASSWORD: usualPassword = "" } = environment;
  const named = flags.user || usualUser;
  // RINGTIDE_PASSWORD applies only to RINGTIDE_USER, if that is set.
  const isUsual = usualPassword !== "" && (usualUser === "" || usualUser === named);
  const given = passwordOf(flags) ?? (isUsual ? usualPassword : undefined);
  if (given !== undefined) return { user: named || (isToken(given) ? "" : DEFAULT_USER), password: given };
  if (named === "") return undefined;
  return { user: named, password: hasTerminal() ? await askSecret(`Password of ${named}: `) : "" };
}

function passwordOf({ password, passwordFile }: CredentialValues): string | undefined {
  if (passwordFile === undefined) return password;
  if (password === undefined) return readPasswordFile(passwordFile);
  throw new RingtideError("CONFIG_CONFLICT", "--password and --password-file both give a password: use only one");
}

/** The permission bits for group and others. */
const OTHERS = 0o077;

/** Returns the file's first line. Like ssh with keys, it rejects a file that this user owns and others can access. */
export function readPasswordFile(path: string): string {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const { mode, uid } = fstatSync(file);
    if (uid === process.getuid?.() && (mode & OTHERS) !== 0)
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `the password file ${path} is accessible to other users: restrict it with chmod 600`,
      );
    // Windows editors may add a byte order mark.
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

/**
 * If the user or password is missing, replaces UNAUTHENTICATED with a message on how to supply it. Returns other errors
 * unchanged.
 */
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
    "this cluster requires a login: specify a user with -u NAME, or with RINGTIDE_USER and RINGTIDE_PASSWORD",
    { cause: error },
  );
}

const BASIC = /^Basic +([A-Za-z0-9+/=]+)$/i;
const BEARER = /^(?:Bearer|Token) +(\S+)$/i;

/** Parses HTTP basic authentication, or a token after Bearer or Token. Returns undefined if there is neither. */
export function basicCredentials(authorization: string | undefined): Credentials | undefined {
  const token = BEARER.exec(authorization ?? "")?.[1] ?? "";
  if (isToken(token)) return { user: "", password: token };
  const encoded = BASIC.exec(authorization ?? "")?.[1];
  if (encoded === undefined) return undefined;
  const [user = "", ...rest] = Buffer.from(encoded, "base64").toString("utf8").split(":");
  return { user, password: rest.join(":") };
}
