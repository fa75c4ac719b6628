import { spawn } from "node:child_process";
import { once } from "node:events";
import { nodeArgumentsOf, type Program } from "../../scripts/named-programs.ts";

/** The numbers of a JSON result. A key is the path to the number, with its parts joined by " / ". */
export type Figures = Readonly<Record<string, number>>;

export interface RunOptions {
  /** Receives the program's standard output as it arrives. */
  readonly onOutput?: (text: string) => void;
  /** Ends the program with SIGTERM, on which it stops its servers. */
  readonly signal?: AbortSignal;
}

/** Runs a benchmark with `--json`, and returns the figures in the last line of its output. */
export async function figuresOf(
  program: Program,
  args: readonly string[],
  { onOutput, signal }: RunOptions = {},
): Promise<Figures> {
  const words = [...nodeArgumentsOf(program), ...args, "--json"];
  const child = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
  signal?.addEventListener("abort", () => child.kill("SIGTERM"));
  const closed = once(child, "close");
  let output = "";
  for await (const text of child.stdout.setEncoding("utf8")) {
    output += text;
    onOutput?.(text);
  }
  const [code] = await closed;
  signal?.throwIfAborted();
  if (code !== 0) throw new Error(`${program.file} exited with code ${code}`);
  return Object.fromEntries(numbersIn(JSON.parse(output.trimEnd().split("\n").at(-1) ?? ""), []));
}

/** In an array, an element that has a name is known by that name instead of its index. */
function* numbersIn(value: unknown, path: readonly string[]): Generator<readonly [string, number]> {
  if (typeof value === "number") yield [path.join(" / "), value];
  else if (typeof value === "object" && value !== null)
    for (const [key, inner] of Object.entries(value))
      yield* numbersIn(inner, [...path, Array.isArray(value) && typeof inner?.name === "string" ? inner.name : key]);
}
