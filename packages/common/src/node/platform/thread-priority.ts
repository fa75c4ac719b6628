import { constants, getPriority, setPriority } from "node:os";
import { PLATFORM, type Platform } from "./platform.ts";

/**
 * Lowers this thread's priority, because clients wait for the event loop but not for non-urgent tasks. Other processes
 * benefit only if they share this process's session or control group, because Linux divides CPU time evenly between
 * those.
 */
export function lowerThreadPriority(platform: Platform = PLATFORM): void {
  // Only on Linux does each thread have its own priority. On other systems this would change the whole process.
  if (platform !== "linux") return;
  try {
    setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  } catch {
    // A sandbox such as systemd's SystemCallFilter may forbid this. The thread then runs at normal priority.
  }
}
