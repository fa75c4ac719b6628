/* How this process learns that it should stop. */
import { unlink } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { removeFileSync } from "./files.ts";
import { PLATFORM, type Platform } from "./platform.ts";
import { stopFileOf } from "./processes.ts";

/** The environment variable that names the stop file of a detached process. */
export const STOP_FILE_VARIABLE = "RINGTIDE_STOP_FILE";
const POLL_MS = 200;

/** Calls `listener` on each of the signals. On Windows, Ctrl-Break and closing the console count as SIGTERM. */
export function onSignals(
  signals: readonly NodeJS.Signals[],
  listener: (signal: NodeJS.Signals) => void,
  platform: Platform = PLATFORM,
): void {
  const isEmulated = platform === "windows" && signals.includes("SIGTERM");
  const all = new Set<NodeJS.Signals>(isEmulated ? [...signals, "SIGBREAK", "SIGHUP"] : signals);
  for (const signal of all) process.on(signal, () => listener(signal));
  const stopFile = process.env[STOP_FILE_VARIABLE];
  if (isEmulated && stopFile !== undefined) void poll(stopFile);
}

/** On Windows, lets `signalProcess` reach this process's SIGTERM listeners through the file that it holds. */
export function watchStopFile(file: string, platform: Platform = PLATFORM): void {
  if (platform !== "windows") return;
  // An earlier process with this pid may have been killed before it saw its stop file.
  removeFileSync(stopFileOf(file));
  void poll(stopFileOf(file));
}

async function poll(stopFile: string): Promise<never> {
  for (;;) {
    await delay(POLL_MS, undefined, { ref: false });
    if (process.listenerCount("SIGTERM") === 0) continue;
    // This fails until the file exists, and while a virus scanner has it open.
    const wasRequested = await unlink(stopFile).then(
      () => true,
      () => false,
    );
    if (wasRequested) process.emit("SIGTERM", "SIGTERM");
  }
}

/** Ends this process as the signal would without a listener, and without waiting for blocked threads. */
export function raiseSignal(signal: NodeJS.Signals, platform: Platform = PLATFORM): void {
  process.removeAllListeners(signal);
  // Windows cannot send SIGBREAK or SIGHUP.
  process.kill(process.pid, platform === "windows" ? "SIGKILL" : signal);
}
