import { describe, expect, it } from "vitest";
import { filesToCompact, limitOf, runsOfAll, sizeOf } from "../../src/data/files-to-compact.ts";

const MIB = 1024 * 1024;
const POLICY = { compactionFiles: 4, compactionMaxBytes: 1000 * MIB };

/** Files with one point per byte. */
function filesOf(sizesMib: readonly number[]) {
  return sizesMib.map((mib, i) => ({ index: (i + 1) * 10, sizeBytes: mib * MIB, points: mib * MIB }));
}

function choose(sizesMib: readonly number[]): readonly number[] {
  return filesToCompact(filesOf(sizesMib), POLICY.compactionFiles, POLICY.compactionMaxBytes);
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

  it("do not include the result of the last compaction, even if it is no larger than its inputs", () => {
    const files = [4e7, 1e7, 1e7, 1e7].map((points, index) => ({ index, points, sizeBytes: 20 * MIB }));
    expect(filesToCompact(files, 4, 1000 * MIB)).toEqual([]);
  });

  it("are as many as fit into the limit, and never a file above half of it", () => {
    expect(choose([400, 400])).toEqual([]);
    expect(choose([400, 400, 400, 400])).toEqual([10, 20]);
    expect(choose([240, 240, 240, 240, 240, 240])).toEqual([10, 20, 30, 40]);
    expect(choose([600, 600, 600, 600])).toEqual([]);
    expect(choose([400, 600, 400, 600, 400])).toEqual([]);
  });
});

it("a TTL limits compactions to a sixteenth of the group, within bounds", () => {
  const limitMib = (groupMib: number, hasTtl = true) => limitOf(filesOf([groupMib]), POLICY, hasTtl) / MIB;
  expect([10, 1600, 100_000].map((mib) => limitMib(mib))).toEqual([16, 100, 1000]);
  expect(limitMib(10, false)).toBe(1000);
});

it("all files are compacted in runs of adjacent files that fit into one file", () => {
  const runs = (limitMib: number, ...sizesMib: number[]) => runsOfAll(filesOf(sizesMib), POLICY, limitMib * MIB);
  expect(runs(1000)).toEqual([]);
  expect(runs(1000, 1, 2, 3)).toEqual([[10, 20, 30]]);
  expect(runs(1000, 600, 400, 1, 3000, 1, 999, 1)).toEqual([[10, 20], [30], [50, 60], [70]]);
  // A file that is older than the TTL still loses its deleted points.
  expect(runs(100, 600, 50, 50, 1, 3000, 1)).toEqual([[10], [20, 30], [40], [60]]);
});

const DAY_S = 86_400;
const SERIES = 10;
const STEP_S = 10;
const DEFAULTS = { compactionFiles: 8, compactionMaxBytes: 1024 * MIB };

/** Fitted to files of TSBS data. A host with fewer than 512 rows is in a pack, and otherwise has its own blocks. */
function bytesOf(hosts: number, points: number): number {
  const rows = points / SERIES / hosts;
  return rows < 512 ? 0.41 * points + 66 * hosts : 0.37 * points + 770 * hosts * Math.ceil(rows / 4096);
}

/** Writes 30 days of a fleet with the default settings. A file goes when all of it has expired. */
function thirtyDays(hosts: number, ttlDays = Number.POSITIVE_INFINITY, flushRows = 745_000) {
  const flushS = (flushRows / hosts) * STEP_S;
  let files: { index: number; points: number; sizeBytes: number; endS: number }[] = [];
  let [index, writtenBytes, freedBytes, expiredToLive] = [0, 0, 0, 0];
  const write = (points: number, endS: number) => {
    writtenBytes += bytesOf(hosts, points);
    return { index: ++index, points, sizeBytes: bytesOf(hosts, points), endS };
  };
  for (let nowS = flushS; nowS < 30 * DAY_S; nowS += flushS) {
    // Like the leader, it starts at most one compaction with each flush.
    const run = filesToCompact(files, DEFAULTS.compactionFiles, limitOf(files, DEFAULTS, Number.isFinite(ttlDays)));
    const inputs = files.filter((file) => run.includes(file.index));
    const [first, last] = [inputs[0], inputs.at(-1)];
    const points = inputs.reduce((sum, file) => sum + file.points, 0);
    if (first && last) files.splice(files.indexOf(first), inputs.length, write(points, last.endS));
    files.push(write(flushRows * SERIES, nowS));
    const storedS = (files.reduce((sum, file) => sum + file.points, 0) / SERIES / hosts) * STEP_S;
    expiredToLive = Math.max(expiredToLive, storedS / (ttlDays * DAY_S) - 1);
    const isDead = ({ endS }: { endS: number }) => endS < nowS - ttlDays * DAY_S;
    freedBytes += sizeOf(files.filter(isDead));
    files = files.filter((file) => !isDead(file));
  }
  return { files: files.length, writtenToKept: writtenBytes / (sizeOf(files) + freedBytes), expiredToLive };
}

describe("in 30 days of a fleet", () => {
  it.each([
    { hosts: 4000, mostFiles: 30, mostWritten: 6 },
    { hosts: 40_000, mostFiles: 70, mostWritten: 6 },
    { hosts: 100_000, mostFiles: 150, mostWritten: 7 },
  ])("$hosts hosts leave few files, and write each byte a few times", ({ hosts, mostFiles, mostWritten }) => {
    const { files, writtenToKept } = thirtyDays(hosts);
    expect(files).toBeLessThanOrEqual(mostFiles);
    expect(writtenToKept).toBeLessThanOrEqual(mostWritten);
  });

  it.each([1, 7, 365])("with a TTL of %d days, whole files expire soon after their first point", (ttlDays) => {
    const { files, writtenToKept, expiredToLive } = thirtyDays(40_000, ttlDays);
    expect(files).toBeLessThanOrEqual(70);
    expect(writtenToKept).toBeLessThanOrEqual(6);
    expect(expiredToLive).toBeLessThanOrEqual(0.1);
  });
});
