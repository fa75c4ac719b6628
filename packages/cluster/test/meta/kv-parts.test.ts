import { openLevelKv } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { readParts, writeParts } from "../../src/meta/meta-store.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

it("stores values above the size limit of one entry, and removes the surplus parts of a longer value", async () => {
  const directory = temporaryDirectory();
  const kv = await openLevelKv(`${directory.path}/kv`);
  try {
    expect(await readParts(kv, "meta/state")).toBeUndefined();
    const large = Uint8Array.from({ length: 3_000_000 }, (_, i) => i % 251);
    const count = await writeParts(kv, "meta/state", large, 0);
    const stored = await readParts(kv, "meta/state");
    expect(stored?.count).toBe(count);
    expect(Buffer.compare(stored?.value ?? new Uint8Array(0), large)).toBe(0);
    const small = Uint8Array.of(1, 2, 3);
    expect(await writeParts(kv, "meta/state", small, count)).toBe(1);
    expect(await readParts(kv, "meta/state")).toEqual({ value: small, count: 1 });
  } finally {
    await kv.close();
    directory.remove();
  }
});
