/**
 * `npm run check` runs the checks concurrently, and prints the output of those that fail. With the name of a group, it
 * runs only that group: `npm test` has time for `basic`, and CI runs `extended` after it.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { availableParallelism } from "node:os";

interface Check {
  readonly group: "basic" | "extended";
  readonly name: string;
  readonly command: string;
}

const SOURCES = "packages/*/src";
const TYPE_CHECK = "oxlint --type-aware --type-check";

const CHECKS: readonly Check[] = [
  { group: "basic", name: "types and promises in the source", command: [TYPE_CHECK, ...globSync(SOURCES)].join(" ") },
  { group: "extended", name: "types and promises elsewhere", command: `${TYPE_CHECK} --ignore-pattern=${SOURCES}` },
  { group: "extended", name: "unused code", command: "knip --no-config-hints" },
  { group: "extended", name: "rules of the repository", command: "vitest run --project rules" },
  { group: "basic", name: "format and lint", command: "biome ci --error-on-warnings ." },
];

async function passes(name: string, command: string): Promise<boolean> {
  const [program = "", ...args] = command.split(" ");
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => output.push(chunk));
  const [code] = await once(child, "close");
  if (code === 0) process.stdout.write(`ok      ${name}\n`);
  else process.stdout.write(`FAILED  ${name}: npx ${command}\n${Buffer.concat(output)}\n`);
  return code === 0;
}

const wanted = process.argv.slice(2).join(" ");
const selected = CHECKS.filter(({ group }) => wanted === "" || group === wanted);
if (selected.length === 0) {
  process.stderr.write(`unknown group of checks "${wanted}": use basic, extended, or no argument for both\n`);
  process.exit(2);
}

const waiting = selected.values();
const results: boolean[] = [];

async function runWaiting(): Promise<void> {
  for (const { name, command } of waiting) results.push(await passes(name, command));
}

// More checks than cores would only slow each other down.
await Promise.all(Array.from({ length: availableParallelism() }, runWaiting));
process.stdout.write(`${process.uptime().toFixed(1).padStart(8)} s  checks\n`);
process.exitCode = results.includes(false) ? 1 : 0;
