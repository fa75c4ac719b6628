import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { requireServiceSupport } from "../src/node/platform/services.ts";

it("setup on Windows points to the shipped configuration for WinSW", () => {
  const home = join(import.meta.dirname, "../../..");
  const file = `${home}/conf/winsw/ringtide.xml`;
  expect(() => requireServiceSupport(home, "windows")).toThrow(`${file} (untested)`);
  expect(existsSync(file)).toBe(true);
  expect(() => requireServiceSupport(home, "linux")).not.toThrow();
});
