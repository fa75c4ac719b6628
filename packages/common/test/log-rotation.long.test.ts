import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLogger } from "@ringtide/common/node";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished, vi } from "vitest";

/** The numbers in the lines. */
function numbers(path: string): number[] {
  return readFileSync(path, "utf8")
    .split("\n")
    .filter(Boolean)
    .map((line) => (JSON.parse(line) as { i: number }).i);
}

it.runIf(process.platform === "linux")(
  "a log file that is renamed is followed by a new one, and no line is lost",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "ringtide-log-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const path = join(directory, "ringtide.log");
    const logger = createLogger({ level: "info", destination: path, sync: false });
    let i = 0;
    const logUntil = async (done: () => boolean) => {
      while (!done()) {
        logger.info("a line", { i: i++ });
        await letTimePass(1);
      }
    };
    const files = [1, 2].map((number) => `${path}.${number}`);
    for (const file of files) {
      await logUntil(() => existsSync(path) && numbers(path).length > 0);
      renameSync(path, file);
    }
    await logUntil(() => existsSync(path));
    logger.info("a line", { i: i++ });
    await eventually("the last line is written", () => numbers(path).at(-1) === i - 1);
    // Lines quote what users have typed.
    for (const file of [...files, path]) expect(statSync(file).mode & 0o007).toBe(0);
    expect([...files, path].flatMap(numbers)).toEqual(Array.from({ length: i }, (_, number) => number));
  },
);

it.runIf(process.platform === "linux")("a log file is still written to if its path cannot be checked", () => {
  const above = mkdtempSync(join(tmpdir(), "ringtide-log-"));
  onTestFinished(() => rmSync(above, { recursive: true, force: true }));
  const directory = mkdtempSync(join(above, "logs-"));
  const logger = createLogger({ level: "info", destination: join(directory, "ringtide.log"), sync: true });
  logger.info("a line", { i: 0 });
  // The same happens when another user opened the file in a directory that this process may not enter.
  renameSync(directory, `${directory}-moved`);
  symlinkSync(directory, directory);
  const laterMs = performance.now() + 10_000;
  const now = vi.spyOn(performance, "now").mockReturnValue(laterMs);
  onTestFinished(() => now.mockRestore());
  logger.info("a line", { i: 1 });
  expect(numbers(join(`${directory}-moved`, "ringtide.log"))).toEqual([0, 1]);
});
