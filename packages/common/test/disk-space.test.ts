import { expect, it } from "vitest";
import { spaceFrom } from "../src/node/disk-errors.ts";

it("uses the only known size if the system has no tool that reports the other", async () => {
  const path = process.env["PATH"];
  process.env["PATH"] = "/nowhere";
  try {
    const space = await spaceFrom("/", { blocks: 1000, bavail: 250, bsize: 4096 });
    expect(space).toEqual({ freeBytes: 250 * 4096, totalBytes: 1000 * 4096 });
  } finally {
    process.env["PATH"] = path;
  }
});
