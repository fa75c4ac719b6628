import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");

it("the client library and its dependencies use only what Node 20 has", () => {
  const flags = "--ignoreConfig --noEmit --skipLibCheck --strict --module nodenext --allowImportingTsExtensions";
  const args = [...flags.split(" "), "--types", "node", "--target", "es2023", "--lib", "es2023,es2024.string"];
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  try {
    execFileSync(process.execPath, [tsc, ...args, "packages/client/src/index.ts"], { cwd: ROOT, encoding: "utf8" });
  } catch (error) {
    expect((error as { stdout: string }).stdout).toBe("");
    throw error;
  }
});
