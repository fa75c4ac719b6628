/** `npm run generate -- [NAME...]` runs the generators in generators.ts, and stops at the first that fails. */
import { spawnSync } from "node:child_process";
import { GENERATE } from "./generators.ts";
import { asksForHelp, helpOf, nodeArgumentsOf, printLine, programOf, ROOT } from "./named-programs.ts";

function generate(names: readonly string[]): void {
  // Looks up all names first, so that a misspelled one is refused before any file is written.
  const generators = names.map((name) => ({ name, ...programOf(GENERATE, name) }));
  for (const generator of generators) {
    printLine(`${generator.name}: ${generator.description}`);
    const env = { ...process.env, ...generator.env };
    const { status, error } = spawnSync(process.execPath, nodeArgumentsOf(generator), {
      cwd: ROOT,
      env,
      stdio: "inherit",
    });
    if (error !== undefined) throw error;
    if (status === 0) continue;
    process.stderr.write(`npm run generate -- ${generator.name} failed\n`);
    process.exit(status ?? 1);
  }
}

const args = process.argv.slice(2);
const defaults = Object.entries(GENERATE.programs).flatMap(([name, { onlyWhenNamed }]) =>
  onlyWhenNamed ? [] : [name],
);

if (asksForHelp(args) || args.includes("--list")) printLine(helpOf(GENERATE));
else generate(args.length > 0 ? args : defaults);
