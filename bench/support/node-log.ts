import { readFileSync } from "node:fs";

/** Returns the parsed lines of a node's log that contain `message`. */
export function logLines(logFile: string, message: string): Readonly<Record<string, unknown>>[] {
  return readFileSync(logFile, "utf8")
    .split("\n")
    .filter((line) => line.startsWith("{") && line.includes(message))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}
