import { describe, expect, it } from "vitest";
import { filesToCompact, runsOfAll } from "../../src/data/files-to-compact.ts";

const MIB = 1024 * 1024;
const POLICY = { compactionFiles: 4, compactionMaxBytes: 1000 * MIB };

function choose(sizesMib: readonly number[], policy = POLICY): readonly number[] {
  return filesToCompact(
    sizesMib.map((mib, i) => ({ index: (i + 1) * 10, sizeBytes: mib * MIB })),
    policy,
  );
}

describe("the files to compact next", () => {
  it("are adjacent files of similar size, the small ones first", () => {
    expect(choose([])).toEqual([]);
    expect(choose([20, 20, 20])).toEqual([]);
    expect(choose([20, 20, 20, 20])).toEqual([10, 20, 30, 40]);
    expect(choose([20, 20, 20, 20, 0.1, 0.1, 0.2, 0.1, 0.1])).toEqual([50, 60, 70, 80]);
    expect(choose([300, 20, 20, 20, 300, 20, 20])).toEqual([]);
    expect(choose([20, 0.1, 20, 20, 0.1, 20])).toEqual([10, 20, 30, 40, 50, 60]);
  });

  it("never exceed the policy's size limit", () => {
    expect(choose([400, 400, 400, 400])).toEqual([]);
    expect(choose([240, 240, 240, 240, 240, 240])).toEqual([10, 20, 30, 40]);
    expect(choose([600, 600, 600, 600])).toEqual([]);
  });

  it("eventually run out, and rewrite each byte only a few times", () => {
    let files = Array.from({ length: 0 }, () => ({ index: 0, sizeBytes: 0 }));
    let writtenMib = 0;
    for (let i = 1; i <= 500; i++) {
      files = [...files, { index: i * 1000, sizeBytes: 10 * MIB }];
      for (let run = filesToCompact(files, POLICY); run.length > 0; run = filesToCompact(files, POLICY)) {
        const merged = files.filter(({ index }) => run.includes(index));
        const sizeBytes = merged.reduce((bytes, file) => bytes + file.sizeBytes, 0);
        writtenMib += sizeBytes / MIB;
        const at = files.indexOf(merged[0] as (typeof files)[number]);
        files = files.toSpliced(at, merged.length, { index: (run.at(-1) ?? 0) + 1, sizeBytes });
      }
    }
    expect(files.length).toBeLessThan(20);
    expect(writtenMib).toBeLessThan(5000 * 4);
  });
});

it("all files are compacted in runs of adjacent files that fit into one file", () => {
  const runs = (...sizesMib: number[]) =>
    runsOfAll(
      sizesMib.map((mib, i) => ({ index: i, sizeBytes: mib * MIB })),
      POLICY,
    );
  expect(runs()).toEqual([]);
  expect(runs(1, 2, 3)).toEqual([[0, 1, 2]]);
  expect(runs(600, 400, 1, 3000, 1, 999, 1)).toEqual([[0, 1], [2], [4, 5], [6]]);
});
