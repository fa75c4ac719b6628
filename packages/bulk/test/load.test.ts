import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Session } from "@ringtide/client";
import { createDisk } from "@ringtide/common/node";
import { findFiles } from "@ringtide/iotdb-files";
import { expect, it, onTestFinished } from "vitest";
import { Load } from "../src/load/load.ts";
import { resumeLoad } from "../src/load/resume-position.ts";

/** A load of one file into a cluster that only answers SHOW STORAGE GROUP. */
async function setUp(content: string) {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-load-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "a.tsfile"), content);
  const [disk, said, groups] = [createDisk(), [] as string[], ["root.a"]];
  const execute = async () => ({ toArray: async () => groups.map((group) => ({ values: [group] })) });
  const session = { cluster: { precision: "ms" }, execute } as unknown as Session;
  const parts = { disk, session, path: join(directory, "progress"), say: (line: string) => void said.push(line) };
  return { parts, said, groups, files: await findFiles(disk, [join(directory, "a.tsfile")]) };
}

it.each([
  ["a truncated TsFile", `TsFile\x03${"\0".repeat(40)}`, true],
  ["another type of file", "x".repeat(40), false],
])("suggests --recover only where it helps: %s", async (_, content, hasHint) => {
  const { parts, said, files } = await setUp(content);
  const unset = { release: undefined, database: undefined, timestampPrecision: undefined, sgLevel: undefined };
  const load = new Load({
    ...parts,
    ...(await resumeLoad(parts, files, [])),
    flags: { ...unset, recover: false, timeEncoder: "TS_2DIFF" },
    signal: new AbortController().signal,
    passed: () => undefined,
  });
  for (const file of files) expect(await load.next(file)).toBe("failed");
  expect(said).toEqual([expect.stringContaining("TSFILE_UNREADABLE")]);
  expect(said.join().includes(". Use --recover ")).toBe(hasHint);
});

it("resumes only with the same settings, and while all storage groups exist", async () => {
  const { parts, said, groups, files } = await setUp("");
  const position = { files: 0, offset: 7, partly: [] };
  await (await resumeLoad(parts, files, ["same"])).resumeFile.save(position);
  expect([(await resumeLoad(parts, files, ["same"])).first, said]).toEqual([position, []]);
  expect((await resumeLoad(parts, files, ["other"])).first.offset).toBeUndefined();
  groups.pop();
  expect((await resumeLoad(parts, files, ["same"])).first.offset).toBeUndefined();
  expect(said).toEqual([
    expect.stringContaining("another cluster"),
    expect.stringContaining("root.a has been deleted"),
  ]);
});
