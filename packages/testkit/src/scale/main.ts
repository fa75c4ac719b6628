/* Prints the table of messages by cluster size in docs/internals/cluster.md. */

import { runMain } from "../run-main.ts";
import { FIGURES, type Figures, measureScale } from "./measure.ts";

const DEFAULT_SIZES: readonly string[] = ["3", "9", "27", "50", "3-9"];
const USAGE =
  "Usage: npm run sim:scale -- [SIZE...]\nA size is a number of nodes, at least 3, or 3-9 for a cluster that has grown from 3 to 9.";

function parseSize(text: string): { readonly seeds: number; readonly nodes: number } {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const size = { seeds: Number(first), nodes: Number(last) };
  if (size.seeds >= 3 && size.nodes >= size.seeds) return size;
  throw new Error(USAGE);
}

function printRow(cells: readonly (string | number)[]): void {
  process.stdout.write(`| ${cells.join(" | ")} |\n`);
}

runMain(async (argv) => {
  const sizes = (argv.length > 0 ? argv : DEFAULT_SIZES).map(parseSize);
  const columns: Figures[] = [];
  for (const { nodes, seeds } of sizes) columns.push(await measureScale(nodes, seeds));
  printRow(["nodes", ...sizes.map(({ nodes, seeds }) => (nodes === seeds ? nodes : `${nodes}, grown from ${seeds}`))]);
  printRow(["---", ...sizes.map(() => "--:")]);
  for (const [figure, name] of Object.entries(FIGURES))
    printRow([name, ...columns.map((column) => Math.round(column[figure as keyof Figures]))]);
  return 0;
});
