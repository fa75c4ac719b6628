import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setPriority } from "node:os";
import { resolve } from "node:path";

export const PROJECT = resolve(import.meta.dirname, "../..");
const LOOK_MS = 50;

export interface ScriptRun {
  readonly seconds: number;
  /** Peak resident memory. */
  readonly mostMb: number;
  readonly out: string;
}

/** Runs a script in `sbin` to completion. If it fails, rejects with its stderr. */
export async function runScript(name: string, words: readonly string[], nice = 0): Promise<ScriptRun> {
  const sinceMs = performance.now();
  const child = spawn(`${PROJECT}/sbin/${name}`, words, { stdio: ["ignore", "pipe", "pipe"] });
  // After a signal, the benchmark exits without waiting for the script.
  const kill = () => child.kill("SIGKILL");
  process.once("exit", kill);
  if (child.pid !== undefined && nice > 0) setPriority(child.pid, nice);
  const said = { out: "", err: "" };
  child.stdout.on("data", (text) => (said.out += text));
  child.stderr.on("data", (text) => (said.err += text));
  let mostMb = 0;
  const timer = setInterval(() => {
    const kilobytes = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1];
    mostMb = Math.max(mostMb, Math.round(Number(kilobytes ?? 0) / 1024));
  }, LOOK_MS);
  child.once("exit", () => clearInterval(timer));
  const [code] = await once(child, "close");
  process.off("exit", kill);
  if (code !== 0) throw new Error(`${name} exited with code ${code}: ${said.err}`);
  return { seconds: (performance.now() - sinceMs) / 1000, mostMb, out: said.out };
}
