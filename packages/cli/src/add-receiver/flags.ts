import { askSecret, hasTerminal, readPasswordFile } from "@ringtide/common/node";
import { commandLine, withHelpLast } from "@ringtide/program";
import { RECEIVER_KINDS, type ReceiverKind } from "@ringtide/session";
import { invalid } from "../setup/system.ts";

const USAGE = `$0 NAME KIND [ADDRESS]

Sends a test alert to a receiver. If it is accepted, saves the receiver for the node on this machine.

KIND is one of: ${RECEIVER_KINDS.join(", ")}.
ADDRESS is a URL, a Telegram bot's token, or a comma-separated list of e-mail addresses or Alertmanagers. Omit a secret address to enter it at a prompt, which keeps it out of the shell's history.`;

const OPTIONS = {
  dir: { type: "string", describe: "a node's --home, or the directory of a local cluster (default: detected)" },
  file: { type: "string", conflicts: "dir", describe: "the node's alert_receivers_file, instead of --dir" },
  "secret-file": { type: "string", describe: "private file with ADDRESS, or with the SMTP password (default: prompt)" },
  smtp: { type: "string", describe: "email: the server, as HOST[:PORT] (default port: 587)" },
  user: { type: "string", describe: "email: the login" },
  from: { type: "string", describe: "email: the sender (default: --user)" },
  tls: { type: "string", describe: "email: starttls, implicit or none (default: starttls, or implicit on port 465)" },
  helo: { type: "string", describe: "email: the name in EHLO (default: the full host name, or the sender's domain)" },
  chat: { type: "string", describe: "telegram: the chat's ID, or a channel's @name" },
  "token-file": { type: "string", describe: "private file with a bearer token, as for a protected ntfy topic" },
  proxy: { type: "string", describe: "HTTP proxy, as http://[USER@]HOST:PORT" },
  "proxy-password-file": {
    type: "string",
    implies: "proxy",
    describe: "private file with its password (default: prompt)",
  },
  replace: { type: "boolean", describe: "replace a receiver with the same name" },
  test: { type: "boolean", default: true, describe: "send the test alert; --no-test only saves the receiver" },
} as const;

export async function parseFlags(argv: readonly string[]) {
  const parser = commandLine("add-receiver.sh", argv, { "parse-positional-numbers": false })
    .usage(USAGE)
    .options(OPTIONS)
    .example("$0 ops teams", "prompt for the URL of a workflow")
    .example("$0 ops email ops@example.com --smtp mail.example.com --user db@example.com", "prompt for the password")
    .example("$0 ops telegram --chat=-100123 --secret-file token", "run without a terminal")
    // The errors of yargs would quote a misplaced address, so it checks only the options.
    .strictOptions();
  const flags = await withHelpLast(parser).parseAsync();
  const [name, word, address, ...others] = flags._.map(String);
  const kind = RECEIVER_KINDS.find((one) => one === word);
  if (name === undefined || kind === undefined || others.length > 0)
    throw invalid(`expected NAME KIND [ADDRESS], where KIND is one of: ${RECEIVER_KINDS.join(", ")}`);
  const misplaced = foreignFlags(kind).find((flag) => flags[flag] !== undefined);
  if (misplaced !== undefined) throw invalid(`--${misplaced} does not apply to ${kind}`);
  return { ...flags, name, kind, address };
}

/** Returns the flags that only other kinds have. */
function foreignFlags(kind: ReceiverKind): readonly (keyof typeof OPTIONS)[] {
  if (kind === "email") return ["chat", "token-file", "proxy"];
  const mailFlags = ["smtp", "user", "from", "tls", "helo"] as const;
  return kind === "telegram" ? mailFlags : [...mailFlags, "chat"];
}

type Flags = Awaited<ReturnType<typeof parseFlags>>;

/** Returns the receiver's entry in the file, and prompts for its secrets. The parser of the file validates it. */
export async function entryOf(flags: Flags): Promise<Readonly<Record<string, unknown>>> {
  const { kind, address, secretFile, tokenFile, smtp, user, from, tls, helo, chat } = flags;
  const isMail = kind === "email";
  if (isMail && (address === undefined || smtp === undefined)) throw invalid("email needs ADDRESS and --smtp");
  if (kind === "telegram" && chat === undefined) throw invalid("telegram needs --chat");
  if (secretFile !== undefined && (isMail ? user === undefined : address !== undefined))
    throw invalid(isMail ? "--secret-file needs --user" : "use either ADDRESS or --secret-file");
  const secret = (what: string): Promise<string> => readSecret(what, secretFile, "--secret-file");
  return {
    [kind]: addressesOf(kind, address ?? (await secret(kind === "telegram" ? "Bot token" : "URL"))),
    smtp,
    tls,
    helo,
    from,
    user,
    password: isMail && user !== undefined ? await secret("SMTP password") : undefined,
    chat,
    headers: tokenFile === undefined ? undefined : { Authorization: `Bearer ${readPasswordFile(tokenFile)}` },
    proxy: await proxyOf(flags),
  };
}

function addressesOf(kind: ReceiverKind, text: string): string | readonly string[] {
  return kind === "email" || kind === "alertmanager" ? text.split(",").map((one) => one.trim()) : text.trim();
}

async function proxyOf({ proxy, proxyPasswordFile }: Flags): Promise<string | undefined> {
  const url = URL.parse(proxy ?? "");
  if (url === null || url.username === "" || url.password !== "") {
    if (proxyPasswordFile !== undefined) throw invalid("--proxy-password-file needs --proxy http://USER@HOST:PORT");
    return proxy;
  }
  url.password = encodeURIComponent(await readSecret("Proxy password", proxyPasswordFile, "--proxy-password-file"));
  return url.href;
}

async function readSecret(what: string, file: string | undefined, flag: string): Promise<string> {
  if (file !== undefined) return readPasswordFile(file);
  if (!hasTerminal()) throw invalid(`cannot prompt without a terminal: use ${flag}`);
  return await askSecret(`${what}: `);
}
