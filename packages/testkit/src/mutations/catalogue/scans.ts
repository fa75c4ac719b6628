import type { Mutation } from "../mutation.ts";

const TASKS = "packages/engine/src/reading/tasks";
const SCAN = "packages/engine/src/reading/scan.ts";
const QUEUE = "packages/query/src/replica/pipeline/threads.ts";

export const SCAN_MUTATIONS: readonly Mutation[] = [
  {
    name: "files-and-memory-taken-apart",
    file: `${TASKS}/split.ts`,
    pattern: "devices.push({ device, inFiles });",
    replacement: "devices.push({ device: captureDevice(this.#replica, request, device.at), inFiles });",
    what: "a scan takes the rows in memory later than the files, and misses those that were flushed in between",
    scenario: "scans",
  },
  {
    name: "series-aggregated-at-different-moments",
    file: SCAN,
    pattern: "return scanOneDevice(device, files, request, limits, pacer);",
    replacement: `if (statistics === undefined || device.series.length === 1) return scanOneDevice(device, files, request, limits, pacer);
      return (async function* () {
        for (const [series, one] of device.series.entries())
          for await (const batch of scan(replica, { ...request, statistics: undefined, seriesOf: () => [one] }, limits, pacer))
            yield Object.assign(batch, { series });
      })();`,
    what: "an aggregate captures a device again for each series, and sees half of a write",
    scenario: "scans",
  },
  {
    name: "points-searched-at-different-moments",
    file: SCAN,
    pattern: "const state = known ?? {",
    replacement: "const state = {",
    what: "FILL and LAST with a condition capture a device again for each series, and see half of a write",
    scenario: "scans",
  },
  {
    name: "cached-buffer-transferred",
    file: QUEUE,
    pattern: "transfer: [data.bytes.buffer]",
    replacement: "transfer: [data.bytes.buffer, ...new Set(data.batches.map(({ times }) => times.offsets.buffer))]",
    what: "a task takes away the buffers of rows that a cache or a memtable still uses",
    scenario: "scans",
  },
  {
    name: "failed-task-counts-as-empty",
    file: QUEUE,
    pattern: "const result = await output;",
    replacement:
      "const result = await output.catch(() => undefined);\n" +
      "if (result === undefined) { running.shift(); budget.chargeTask(-bytes); return; }",
    what: "an aggregate leaves out the rows of a task that has failed",
    scenario: "scans",
  },
  {
    name: "damage-in-a-task-not-reported",
    file: `${TASKS}/task-writer.ts`,
    pattern: "throw damaged ? damaged.failureOf(error) : error;",
    replacement: "throw error;",
    what: "a file in which a worker thread finds damage is not marked, and so never repaired",
    scenario: "scans",
  },
  {
    name: "cancelled-query-keeps-its-charge",
    file: QUEUE,
    pattern: "for (const { bytes } of running) budget.chargeTask(-bytes);",
    replacement: "",
    what: "the memory of the tasks of a cancelled or failed query is never released",
    scenario: "scans",
  },
];
