import { SECRET_KEYS } from "./schema.ts";
import { COMMAND_LINE, invalidValue, type Setting } from "./settings.ts";

/* Reads values as people type them: with quotes, brackets, a semicolon or a comment. */

/** The keys of all programs that name a file or directory. Any text is a valid path, so they need checks of their own. */
const PATH_KEYS: ReadonlySet<string> = new Set([
  "alert_receivers_file",
  "audit_log",
  "collector_datadir",
  "data_dirs",
  "hadoop.conf.dir",
  "internal_secret_file",
  "log_dir",
  "password_file",
  "proxy_password_file",
  "schema_export_dir",
  "tls_authorities",
  "tls_ca",
  "tls_certificate",
  "tls_key",
  "work_dir",
]);

/** Word processors and keyboard layouts pair the quotes of one kind in many ways. */
const SINGLE_QUOTES = "'‘’‚";
const QUOTE_KINDS = [SINGLE_QUOTES, '"“”„«»', "`"];

/** What may follow a value in a file. `//` and `;` are also parts of paths and lists, so they need spaces around them. */
const END_IN_FILE = /^;?(?:\s*$|\s+(?:#|(?:\/\/|;)(?:\s|$)))/;
const END_IN_FLAG = /^\s*$/;

/** One of the comma-separated parts of a value, without its quotes. */
interface Item {
  readonly text: string;
  readonly quotes: string | undefined;
}

interface PathMistake {
  readonly cause: string;
  readonly inFile: RegExp;
  /** A shell has already read a flag, so most special characters in it are meant literally. */
  readonly inFlag?: RegExp;
  readonly isFineOnWindows?: true;
  readonly isFineInQuotes?: true;
}

const PATH_MISTAKES: readonly PathMistake[] = [
  { cause: "it has an invisible character: type it again", inFile: /[\p{Cc}\p{Cf}]/u, inFlag: /\p{Cf}/u },
  { cause: "it has a character that is not UTF-8: save the file as UTF-8", inFile: /\ufffd/ },
  {
    cause: "~ and variables are not expanded: write the full path",
    inFile: /^~|\$[A-Za-z_{(]|%[A-Za-z_]\w+%/,
    inFlag: /^(?:~|\$[A-Za-z_{(]|%[A-Za-z_]\w+%)/,
  },
  { cause: "a quote does not enclose the whole path", inFile: /["“”„]/, inFlag: /^["“”„]|^[^"]*"$/ },
  { cause: "expected a path, not a URL", inFile: /^\w{2,}:\/\//, inFlag: /^\w{2,}:\/\// },
  {
    cause: "it is a Windows path, but this system is not Windows",
    inFile: /^(?:[A-Za-z]:[\\/]|\\\\)/,
    inFlag: /^(?:[A-Za-z]:[\\/]|\\\\)/,
    isFineOnWindows: true,
  },
  { cause: "a backslash escapes nothing here: remove it", inFile: /\\:|^\\$/ },
  { cause: "a backslash escapes nothing here: remove it", inFile: /\\/, isFineOnWindows: true },
  { cause: "the line has a second =", inFile: /^=/ },
  {
    cause: "separate the paths of a list with commas, and put any other path in quotes",
    inFile: /[;，；、]|\s(?:\/|[A-Za-z]:[\\/])|..:\//,
    inFlag: /[;，；、]\s*(?:\/|[A-Za-z]:[\\/])/,
    isFineInQuotes: true,
  },
];

const IF_USED =
  "If a program has already run with this value, its files are under that literal name: move them, or keep the name by putting it in single quotes";

/**
 * Returns the setting with its plain value. Throws CONFIG_INVALID_VALUE for a path that is probably not the one that was
 * meant. A secret is never changed, because any character may be part of it.
 */
export function readValue(setting: Setting, isWindows: boolean): Setting {
  const { key, value: typed, where } = setting;
  const isFlag = where === COMMAND_LINE;
  if (SECRET_KEYS.has(key)) {
    if (/\s#/.test(typed)) throw invalidValue(setting, "a secret is read as it is, so put a comment on its own line");
    return setting;
  }
  const isPath = PATH_KEYS.has(key);
  const { items, rest } = splitValue(typed, isFlag ? END_IN_FLAG : END_IN_FILE, isPath);
  const value = items.map(({ text }) => text).join(",");
  // An empty allowlist admits everybody, which `[]` and `#10.0.0.1` do not say.
  if (!isPath) return value === "" && /^(?:\[|#\S)/.test(typed) ? setting : { ...setting, value };
  const isList = key === "data_dirs";
  const mistake =
    listMistake(items, rest, isList) ?? items.map((item) => pathMistake(item, isFlag, isWindows)).find(Boolean);
  if (mistake !== undefined) throw invalidValue(setting, `${mistake}. ${IF_USED}`);
  const pathsIn = (text: string): readonly string[] => (isList ? text.split(",").map((path) => path.trim()) : [text]);
  const literalPaths = pathsIn(typed).filter((path) => path !== "" && !pathsIn(value).includes(path));
  return { ...setting, value, ...(literalPaths.length > 0 && { literalPaths }) };
}

/** Returns a flag's path. Throws CONFIG_INVALID_VALUE if it has `~`, a variable or quotes that no shell has resolved. */
export function requirePlainPath(flag: string, path: string, isWindows: boolean): string {
  const mistake = pathMistake({ text: path, quotes: undefined }, true, isWindows);
  if (mistake === undefined) return path;
  const setting = { key: flag, value: path, where: COMMAND_LINE };
  throw invalidValue(setting, `${mistake}. If that is the directory's name, write ./ before it`);
}

/** Returns the items of a value, and the semicolon or comment after them. */
function splitValue(typed: string, end: RegExp, isPath: boolean): { items: readonly Item[]; rest: string } {
  if (end === END_IN_FILE && typed.startsWith("#")) return { items: [], rest: typed };
  // An IPv6 address is in brackets too.
  const list = /^\[(.*)\]([^\]]*)$/.exec(typed);
  if (list !== null && end.test(list[2] ?? "") && (isPath || !/^[\da-f:.]+(?:\]|$)/i.test(list[1] ?? "")))
    return { items: splitValue(list[1]?.trim() ?? "", END_IN_FLAG, isPath).items, rest: list[2] ?? "" };
  const items: Item[] = [];
  const endsItem = (text: string): boolean => end.test(text) || /^\s*,/.test(text);
  for (let rest = typed; ; rest = rest.trimStart().slice(1)) {
    const { item, length } = quotedItem(rest, endsItem) ?? plainItem(rest, end, isPath);
    items.push(item);
    rest = rest.slice(length);
    if (end.test(rest)) return { items, rest };
  }
}

function quotedItem(text: string, endsItem: (rest: string) => boolean): { item: Item; length: number } | undefined {
  const start = text.length - text.trimStart().length;
  const quotes = QUOTE_KINDS.find((kind) => kind.includes(text[start] ?? " "));
  if (quotes === undefined) return undefined;
  for (let i = start + 1; i < text.length; i++)
    if (quotes.includes(text.charAt(i)) && endsItem(text.slice(i + 1)))
      return { item: { text: text.slice(start + 1, i), quotes }, length: i + 1 };
  return undefined;
}

function plainItem(text: string, end: RegExp, isPath: boolean): { item: Item; length: number } {
  let length = 0;
  while (text[length] !== "," && !end.test(text.slice(length))) {
    // The name in `root."a # b"` has no comment.
    const closing = !isPath && '"`'.includes(text.charAt(length)) ? text.indexOf(text.charAt(length), length + 1) : -1;
    length = Math.max(length, closing) + 1;
  }
  return { item: { text: text.slice(0, length), quotes: undefined }, length };
}

function listMistake(items: readonly Item[], rest: string, isList: boolean): string | undefined {
  if (/^\s*#[^\s#]/.test(rest) && items.at(-1)?.quotes === undefined)
    return "# may begin a comment or be part of the path: put a space after it, or the path in quotes";
  const isSecondPath = ({ text, quotes }: Item): boolean => quotes !== undefined || /^\s*(?:\/|[A-Za-z]:)/.test(text);
  return !isList && items.slice(1).some(isSecondPath) ? "expected one path, not a list" : undefined;
}

/** Single quotes take a path literally, as in a shell. */
function pathMistake({ text, quotes }: Item, isFlag: boolean, isWindows: boolean): string | undefined {
  if (quotes === SINGLE_QUOTES) return undefined;
  const paths = text.split(",").map((path) => path.trim());
  if (quotes === undefined && paths.some((path) => QUOTE_KINDS.some((kind) => kind.includes(path[0] ?? " "))))
    return "a quote does not enclose the whole path";
  return PATH_MISTAKES.find(({ inFile, inFlag, isFineOnWindows, isFineInQuotes }) => {
    if ((isFineOnWindows && isWindows) || (isFineInQuotes && quotes !== undefined)) return false;
    return paths.some((path) => (isFlag ? inFlag : inFile)?.test(path));
  })?.cause;
}
