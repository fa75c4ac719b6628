import { execFileSync, spawn } from "node:child_process";
import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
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

/** Delays the file syncs of the processes that start with `environment`. The delay is initially 0. */
export class SlowSyncs {
  readonly environment: Readonly<Record<string, string>>;
  readonly #delayFile: string;

  /** Compiles the library to preload into `directory`. */
  constructor(directory: string) {
    mkdirSync(directory, { recursive: true });
    const library = join(directory, "slow-syncs.so");
    const source = join(import.meta.dirname, "slow-syncs.c");
    execFileSync("cc", ["-shared", "-fPIC", "-O2", "-o", library, source, "-ldl"], { stdio: "inherit" });
    this.#delayFile = join(directory, "sync-delay");
    writeFileSync(this.#delayFile, "");
    this.environment = { LD_PRELOAD: library, SYNC_DELAY_FILE: this.#delayFile };
  }

  setDelay(delayMs: number): void {
    truncateSync(this.#delayFile, Math.round(delayMs));
  }
}
