import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { generate } from "../scripts/generate.ts";

it("src/generated/loops.ts is what assembly/loops.ts compiles to", async () => {
  const committed = readFileSync(join(import.meta.dirname, "../src/generated/loops.ts"), "utf8");
  expect(committed).toBe(await generate());
});
