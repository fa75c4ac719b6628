/** Replaces the table in `page` that has the same column headers as `table`. */
export function withTable(page: string, table: string): string {
  const [columns = ""] = table.split("\n", 1);
  const lines = page.split("\n");
  const from = lines.indexOf(columns);
  if (from < 0) throw new Error(`the page has no table with the header ${columns}`);
  let to = from;
  while (lines[to]?.startsWith("|")) to++;
  return [...lines.slice(0, from), table, ...lines.slice(to)].join("\n");
}
