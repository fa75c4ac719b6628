import type { Mutation } from "./mutation.ts";
import type { Finding } from "./results.ts";
import type { Outcome } from "./run-simulator.ts";

export interface Row extends Finding {
  readonly mutation: Mutation;
}

/** The page with the table of all mutations. */
export function renderPage(rows: readonly Row[]): string {
  return `# Mutations

\`npm run mutations:table\` generates this page by running the simulator with each injected bug.

${renderTable(rows)}
`;
}

/** Renders the rows as a Markdown table below a summary. */
export function renderTable(rows: readonly Row[]): string {
  const caught = rows.filter(({ outcome }) => outcome.kind === "caught").length;
  const lines = rows.map(
    ({ mutation, outcome, commit }) =>
      `| \`${mutation.name}\` | ${cell(mutation.what)} | ${cells(outcome)} | \`${commit}\` |`,
  );
  return [
    `${caught} of ${rows.length} injected bugs were caught. ${sentenceOn(rows)}`,
    "",
    "| mutation | the bug | caught by seed | by invariant | at |",
    "|---|---|--:|---|---|",
    ...lines,
  ].join("\n");
}

/** Reads from a rendered table which seed caught each bug. */
export function seedsInTable(table: string): Map<string, number> {
  const rows = table.matchAll(/^\| `([^`]+)` \| .*? \| (\d+) \| /gm);
  return new Map(Array.from(rows, ([, name = "", seed]) => [name, Number(seed)]));
}

function sentenceOn(rows: readonly Row[]): string {
  const unfair = rows.filter(({ isFair }) => !isFair).map(({ mutation }) => mutation.name);
  if (unfair.length === 0) return "Without them, all the seeds that caught one pass.";
  return `**The seeds that caught ${unfair.join(", ")} fail without them too**, so they do not count.`;
}

function cells(outcome: Outcome): string {
  switch (outcome.kind) {
    case "caught":
      return `${outcome.seed} | ${cell(outcome.invariant)}`;
    case "not caught":
      return `**none of ${outcome.seeds}** |`;
    case "broken":
      return `**no result** | ${cell(outcome.reason)}`;
  }
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("\n", " ");
}
