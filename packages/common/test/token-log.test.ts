import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { newToken } from "../src/index.ts";
import { createLogger, systemRandom } from "../src/node/index.ts";

it("masks a token in the message, the fields and the errors of a log line", () => {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const destination = join(directory, "log");
  const token = newToken(systemRandom);
  const logger = createLogger({ level: "info", destination, sync: true });
  logger.warn(`refused ${token}`, { user: token, path: "root.rt_line1.rt_speed", error: new Error(token) });
  const line = readFileSync(destination, "utf8");
  expect(line).not.toContain(token.slice(3, 20));
  expect(JSON.parse(line)).toMatchObject({ user: "rt_".padEnd(67, "*"), path: "root.rt_line1.rt_speed" });
});
