/** `npm run check` runs the checks concurrently, and prints the output of those that fail. */
import { spawn } from "node:child_process";
import { once } from "node:events";

const CHECKS: Readonly<Record<string, string>> = {
  "types and promises": "oxlint --type-aware --type-check",
  "format and lint": "biome ci --error-on-warnings .",
  structure: "depcruise packages bench scripts test --config .dependency-cruiser.cjs",
  "unused code": "knip --no-config-hints",
  "rules of the repository": "vitest run --project rules",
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

const results = await Promise.all(Object.entries(CHECKS).map(([name, command]) => passes(name, command)));
process.stdout.write(`${process.uptime().toFixed(1).padStart(8)} s  checks\n`);
process.exitCode = results.includes(false) ? 1 : 0;
