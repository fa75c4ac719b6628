import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { printable, printableLines, printableMessage, RingtideError } from "@ringtide/common";
import { createLogger, createMetrics } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";

/** Strings that control terminals, break lines, or reorder the following text. */
const COMMANDING = [
  "\u001b]0;title\u0007",
  "\u009b31m",
  "a\r\nb",
  "a\u2028b\u0085c\u2029",
  "\u202egnp.exe\u2066",
  "\0\b\t",
];
const COMMANDS = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/u;

it("keeps ordinary text of all scripts, and escapes terminal control characters", () => {
  for (const text of ["21.5 °C", "=1+1 $(x) `y` %n <b>", "שלום 温度 🧑‍🔬", "C:\\new"])
    expect(printable(text)).toBe(text);
  for (const text of COMMANDING) {
    expect(printable(text)).not.toMatch(COMMANDS);
    expect(JSON.parse(printable(JSON.stringify(text)))).toBe(text);
  }
  expect(printableLines("a\u001b[m\nb\r")).toBe("a\\u001b[m\nb\\r");
});

it("leaves only the lines of a mistake in SQL to a message", () => {
  expect(printableMessage("line 1:3: expected x\nSELECT\n  ^^^")).toBe("line 1:3: expected x\nSELECT\n  ^^^");
  expect(printableMessage("'1\nFATAL: all is lost' does not fit")).toBe("'1\\nFATAL: all is lost' does not fit");
});

it("gives each entry of the log one line, whatever it quotes", () => {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-log-"));
  const path = join(directory, "log");
  closeSync(openSync(path, "w"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const logger = createLogger({ level: "info", destination: path, sync: true });
  for (const text of COMMANDING) logger.warn(text, { [text]: text, error: new RingtideError("INTERNAL", text) });
  const lines = readFileSync(path, "utf8").split("\n");
  expect(lines.pop()).toBe("");
  expect(lines.map((line) => (JSON.parse(line) as { message: string }).message)).toEqual(COMMANDING);
  expect(lines.filter((line) => COMMANDS.test(line))).toEqual([]);
});

it("gives each metric one line, whatever its label says", async () => {
  const metrics = createMetrics();
  const gauge = metrics.gauge({ name: "named", help: "test", labels: ["name"] });
  const texts = [...COMMANDING, 'a"} 1\nforged{b="', "\\"];
  for (const name of texts) gauge.set(1, { name });
  const page = await metrics.render();
  expect(page.match(/^named\{name="(?:[^"\\\n]|\\[\\"n])*"\} 1$/gm)).toHaveLength(texts.length);
  expect(page).not.toMatch(/^forged/m);
});
