/** `npm run check` runs the checks concurrently, and prints the output of those that fail. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";

const CHECKS: Readonly<Record<string, string>> = {
  "types and promises": "oxlint --type-aware --type-check",
  "unused code": "knip --no-config-hints",
  "rules of the repository": "vitest run --project rules",
  "format and lint": "biome ci --error-on-warnings .",
};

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

const waiting = Object.entries(CHECKS).values();
const results: boolean[] = [];

async function runWaiting(): Promise<void> {
  for (const [name, command] of waiting) results.push(await passes(name, command));
}

// More checks than cores would only slow each other down.
await Promise.all(Array.from({ length: availableParallelism() }, runWaiting));
process.stdout.write(`${process.uptime().toFixed(1).padStart(8)} s  checks\n`);
process.exitCode = results.includes(false) ? 1 : 0;
