/** Reads bench/published.json, which `npm run bench -- --publish` writes, and formats its figures. */
import type { Figures } from "../../bench/support/run-program.ts";

export interface Published {
  readonly version: string;
  readonly commit: string;
  readonly date: string;
  readonly machine: {
    readonly cpu: string;
    readonly cores: number;
    readonly memoryGib: number;
    readonly fileSystem: string;
    readonly node: string;
  };
  /** The version of each peer, by its title. */
  readonly peers: Readonly<Record<string, string>>;
  /** The parts that were measured again after the full run, with `--only`. */
  readonly updates?: Readonly<Record<string, Omit<Published, "parts" | "updates">>>;
  readonly parts: Readonly<Record<string, Figures>>;
}

/** Returns a figure by the name of its part and its path in that part's result. */
export function figureOf({ parts }: Published, part: string, ...path: readonly (string | number)[]): number {
  const value = parts[part]?.[path.join(" / ")];
  if (value === undefined) throw new Error(`bench/published.json has no figure '${path.join(" / ")}' in '${part}'`);
  return value;
}

/** Two significant digits, because a repeated run does not reproduce a third. */
export const rounded = (value: number): string =>
  value.toLocaleString("en-US", { maximumSignificantDigits: 2, minimumSignificantDigits: 2 });

/** Undefined means that the system was not measured. */
export type Cell = number | string | undefined;

/** Formats the figures of competing systems, with the best in bold. */
export function ranked(best: "highest" | "lowest", values: readonly (number | undefined)[]): Cell[] {
  const measured = values.filter((value) => value !== undefined);
  const winner = rounded(best === "highest" ? Math.max(...measured) : Math.min(...measured));
  return values.map((value) => (value !== undefined && rounded(value) === winner ? `**${winner}**` : value));
}

/** Formats a Markdown table. The first `textColumns` are aligned left, and the others right. */
export function table(head: readonly string[], rows: readonly (readonly Cell[])[], textColumns = 1): string {
  const line = (cells: readonly Cell[]) =>
    `| ${cells.map((cell) => (typeof cell === "number" ? rounded(cell) : (cell ?? "–"))).join(" | ")} |`;
  const rule = `|${head.map((_, column) => (column < textColumns ? "---" : "--:")).join("|")}|`;
  return [line(head), rule, ...rows.map(line)].join("\n");
}
