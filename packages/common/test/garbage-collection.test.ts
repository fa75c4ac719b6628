import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { garbageFlags } from "../src/node/garbage-collection.ts";

it("the V8 flags for garbage collection exist in this version of Node", () => {
  const options = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  for (const flag of garbageFlags(0)) expect(options).toContain(`${flag.replace("--no-", "--").split("=")[0]} (`);
});
