import { execFileSync, spawn } from "node:child_process";
import { join } from "node:path";
import { atExit } from "./at-exit.ts";

const LOOP = "const untilMs = Date.now() + Number(process.argv[1]); while (Date.now() < untilMs);";

/** Starts processes that compete for the CPUs. They exit after `forMs`, or when the returned function is called. */
export function keepBusy(processes: number, forMs: number): () => void {
  const children = Array.from({ length: processes }, () =>
    spawn(process.execPath, ["-e", LOOP, String(forMs)], { stdio: "ignore" }),
  );
  const end = () => {
    for (const child of children) child.kill("SIGKILL");
  };
  const forget = atExit(end);
  return () => {
    end();
    forget();
  };
}

/** Compiles a library that slows down file syncs into `directory`, and returns the environment that preloads it. */
export function slowSyncs(directory: string, syncMs: number): Readonly<Record<string, string>> {
  const library = join(directory, "slow-syncs.so");
  const source = join(import.meta.dirname, "slow-syncs.c");
  execFileSync("cc", ["-shared", "-fPIC", "-O2", "-o", library, source, "-ldl"], { stdio: "inherit" });
  return { LD_PRELOAD: library, SYNC_MS: String(syncMs) };
}
