/*
 * All differences between operating systems are in this directory. Its functions take the platform as a parameter, so
 * that tests on Linux reach every branch.
 */

/** `unix` is any other system, such as macOS. */
export type Platform = "linux" | "unix" | "windows";

export const PLATFORM: Platform =
  process.platform === "linux" ? "linux" : process.platform === "win32" ? "windows" : "unix";
