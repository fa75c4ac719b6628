import { decodeLines } from "@ringtide/bulk";
import { RingtideError } from "@ringtide/common";
import { rawArguments } from "@ringtide/common/node";

/** The statements of -e, and the other flags. */
export interface Arguments {
  /** The statements passed with -e, or undefined without that flag. */
  readonly statements: readonly string[] | undefined;
  readonly flags: readonly string[];
}

/**
 * Separates the statements of -e, which can be repeated, from the other flags. The argument after -e is always SQL,
 * even a comment that begins with --. Also translates IoTDB's password flag -pw, which yargs would read as -p w.
 */
export function takeStatements(argv: readonly string[]): Arguments {
  const flags: string[] = [];
  const statements: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const argument = argv[i] ?? "";
    const joined = /^(?:-e|--execute)=([\s\S]*)$/.exec(argument);
    if (joined !== null) statements.push(joined[1] ?? "");
    else if (argument === "-e" || argument === "--execute") statements.push(argv[++i] ?? "");
    else if (argument === "-pw") flags.push(`--password=${argv[++i] ?? ""}`);
    else flags.push(argument);
  }
  return { statements: statements.length === 0 ? undefined : statements, flags };
}

/** The character that Node inserts for bytes that are not valid UTF-8. */
const REPLACED = "\ufffd";

/**
 * Decodes the statements of -e from their original bytes. Node reads arguments as UTF-8 and replaces invalid bytes.
 * Only Linux exposes the originals, so such statements are rejected on other systems.
 */
export async function typedStatements(
  argv: readonly string[],
  statements: readonly string[],
  encoding: string | undefined,
): Promise<readonly string[]> {
  const isPlain = statements.every((text) =>
    encoding === undefined ? !text.includes(REPLACED) : /^\p{ASCII}*$/u.test(text),
  );
  if (isPlain) return statements;
  const bytes = bytesOf(argv);
  if (bytes === undefined) {
    throw new RingtideError(
      "SQL_SYNTAX",
      "the statement of -e is not valid UTF-8, or contains replacement characters: save it to a file, and run with --encoding NAME < FILE",
    );
  }
  // Latin-1 has a character for each byte, so separating statements from flags loses nothing.
  const raw = takeStatements(bytes.map((argument) => argument.toString("latin1"))).statements ?? [];
  return Promise.all(raw.map((text) => decoded(Buffer.from(text, "latin1"), encoding)));
}

function bytesOf(argv: readonly string[]): Buffer[] | undefined {
  const all = rawArguments();
  return all?.slice(all.length - argv.length);
}

async function decoded(bytes: Buffer, encoding: string | undefined): Promise<string> {
  let text = "";
  for await (const lines of decodeLines(one(bytes), encoding)) text += lines;
  return text;
}

export async function* one<T>(item: T): AsyncGenerator<T> {
  yield item;
}
