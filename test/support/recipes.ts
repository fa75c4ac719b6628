/* Reads and updates the statements and results of docs/recipes.md. */
import { readFileSync, writeFileSync } from "node:fs";

const PAGE = new URL("../../docs/recipes.md", import.meta.url);

export type Table = readonly (readonly (string | number | null)[])[];

export interface Recipe {
  readonly question: string;
  readonly sql: string;
  readonly needsGateway: boolean;
  /** The first row has the column names. */
  readonly table: Table;
}

export function readRecipes(): readonly Recipe[] {
  const [, ...sections] = readFileSync(PAGE, "utf8").split("\n### ");
  return sections.map((section) => ({
    question: section.slice(0, section.indexOf("\n")),
    sql: /```(?:pg)?sql\n(.*?)```/s.exec(section)?.[1] ?? "",
    needsGateway: section.includes("```pgsql"),
    table: Array.from(section.matchAll(/^\| (.*) \|$/gm), ([, row = ""]) => row.split(" | ")),
  }));
}

/** Formats cells as the page does. A number halfway between two roundings gets the one that `shown` has. */
export function formatted(table: Table, shown: Table): Table {
  return table.map((cells, row) =>
    cells.map((cell, column) => {
      if (typeof cell !== "number") return String(cell);
      const expected = Number(shown[row]?.[column]);
      return String(Math.abs(cell - expected) < 0.005001 ? expected : Number(cell.toFixed(2)));
    }),
  );
}

export function writeResult(recipe: Recipe, table: Table): void {
  const [header, ...rows] = formatted(table, recipe.table).map((cells) => `| ${cells.join(" | ")} |\n`);
  const rule = table[0]?.map((_, at) => (table.some((cells) => typeof cells[at] === "number") ? "--:" : "---"));
  const page = readFileSync(PAGE, "utf8");
  const start = page.indexOf(recipe.sql) + recipe.sql.length;
  const rest = page
    .slice(start)
    .replace(/```\n(?:\n(?:\|.*\n)+)?/, `\`\`\`\n\n${header}|${rule?.join("|")}|\n${rows.join("")}`);
  writeFileSync(PAGE, page.slice(0, start) + rest);
}
