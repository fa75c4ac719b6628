import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, existsSync, mkdtempSync, openSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLogger } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";

const LOGGER = join(import.meta.dirname, "../src/node/index.ts");
/** A system tool. */
const MAKE_PIPE = "mkfifo";

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-log-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

interface Line {
  readonly message: string;
  readonly i?: number;
  readonly lines?: number;
}

const parsed = (text: string): Line[] =>
  text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line) as Line);

/** Runs a program that logs much, then a fatal line, and ends. Returns how it ended. */
async function runLogging(stdout: number | "pipe"): Promise<unknown> {
  const script = `
    import { createLogger, holdingClock } from ${JSON.stringify(LOGGER)};
    const logger = createLogger({ level: "info", destination: "stdout", sync: false });
    for (let i = 0; i < 5000; i++) logger.info("a line of the log", { i });
    holdingClock.setTimer(50, () => { logger.fatal("the end"); process.exit(7); });
  `;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["ignore", stdout, "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const [code, signal] = (await once(child, "exit")) as unknown[];
  return code ?? signal;
}

describe("a process whose log cannot be written", () => {
  it.runIf(existsSync("/dev/full"))("ends after a fatal line although its disk is full", async () => {
    const full = openSync("/dev/full", "w");
    onTestFinished(() => closeSync(full));
    expect(await runLogging(full)).toBe(7);
  });

  it("ends after a fatal line although nobody reads its socket", async () => {
    expect(await runLogging("pipe")).toBe(7);
  });

  it("ends after a fatal line although nobody reads its pipe", async () => {
    const path = join(temporary(), "fifo");
    execFileSync(MAKE_PIPE, [path]);
    const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const writer = openSync(path, constants.O_WRONLY);
    onTestFinished(() => [reader, writer].forEach(closeSync));
    expect(await runLogging(writer)).toBe(7);
  });
});

const FLOOD_LINES = 20_000;

/** A logger that has logged 20 MB into a pipe which nobody has read yet. */
function floodedLogger(sync: boolean) {
  const path = join(temporary(), "fifo");
  execFileSync(MAKE_PIPE, [path]);
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(reader));
  const logger = createLogger({ level: "info", destination: path, sync });
  for (let i = 0; i < FLOOD_LINES; i++) logger.info("x".repeat(1000), { i });
  let text = "";
  const part = Buffer.alloc(1024 * 1024);
  const readSome = (): boolean => {
    try {
      text += part.toString("latin1", 0, readSync(reader, part));
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      return false;
    }
  };
  const readUntil = async (done: (text: string) => boolean): Promise<string> => {
    while (!done(text)) await eventually("the logger writes more", readSome);
    return text;
  };
  return { logger, readUntil };
}

it("keeps a limited part of the log while nobody reads it, logs how much is lost, and continues", async () => {
  const { logger, readUntil } = floodedLogger(false);
  await readUntil((text) => text.length > 7_000_000);
  logger.info("heard again");
  const text = await readUntil((text) => text.endsWith('"heard again"}\n'));
  const lines = parsed(text);
  const kept = lines.slice(0, -2);
  expect(text.length).toBeLessThan(9_000_000);
  expect(kept.map(({ i }) => i)).toEqual(kept.map((_, i) => i));
  expect(lines.at(-2)).toMatchObject({ level: "warn", lines: FLOOD_LINES - kept.length });
});

it.each([false, true])("logs how much is lost although no other line follows (sync: %s)", async (sync) => {
  const { readUntil } = floodedLogger(sync);
  const lines = parsed(await readUntil((text) => text.endsWith('was not writable"}\n')));
  expect(lines.at(-1)).toMatchObject({ level: "warn", lines: FLOOD_LINES - (lines.length - 1) });
});
