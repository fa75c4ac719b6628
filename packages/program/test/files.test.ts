import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { writeWhole } from "../src/atomic-file.ts";

function directoryWithFile(): { readonly directory: string; readonly path: string } {
  const directory = mkdtempSync(join(tmpdir(), "program-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "out.csv");
  writeFileSync(path, "old", { mode: 0o600 });
  return { directory, path };
}

describe("an output file", () => {
  it("replaces the old file only when it is complete, and keeps its permissions", async () => {
    const { path } = directoryWithFile();
    await writeWhole(path, async (append) => {
      await append("new");
      expect(readFileSync(path, "utf8")).toBe("old");
    });
    expect([readFileSync(path, "utf8"), statSync(path).mode & 0o777]).toEqual(["new", 0o600]);
  });

  it("leaves the old file and no temporary one if writing fails", async () => {
    const { directory, path } = directoryWithFile();
    const writing = writeWhole(path, async (append) => {
      await append("half");
      throw new Error("the query failed");
    });
    await expect(writing).rejects.toThrow("the query failed");
    expect([readdirSync(directory), readFileSync(path, "utf8")]).toEqual([["out.csv"], "old"]);
  });

  it("does not replace a directory", async () => {
    const writing = writeWhole(directoryWithFile().directory, (append) => append("new"));
    await expect(writing).rejects.toMatchObject({ code: "CONFIG_INVALID_VALUE" });
  });
});
