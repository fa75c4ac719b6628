/** Measures the memory that tags use in a replica, and index lookup time: `npm run bench -- tags [--series N]`. */
import { parseArgs } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { PathPattern } from "@ringtide/common";
import { Schema } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";

const { values: flags } = parseArgs({ options: { series: { type: "string", default: "1000000" } } });
const SERIES = Number(flags.series);
/** Each distinct tag set is shared by 100 series. */
const SETS = Math.ceil(SERIES / 100);
const ALL = new PathPattern("root");

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

function usedBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

function filled(perDevice: number, hasTags: boolean): Schema {
  const schema = new Schema({ name: "device-hash", slotCount: 10_000, salt: 2333 });
  for (let i = 0; i < SERIES; i++) {
    const set = i % SETS;
    const tags = hasTags
      ? new Map([
          ["hall", `hall ${set % 100}`],
          ["line", `line ${set}`],
        ])
      : undefined;
    const names = { device: `root.plant.d${Math.floor(i / perDevice)}`, measurement: `s${i % perDevice}` };
    schema.add({ ...names, type: DataType.DOUBLE, encoding: "GORILLA", compression: "SNAPPY", tags });
  }
  return schema;
}

/** The median of five runs. */
function listingMs(list: () => Iterable<unknown>, expected: number): number {
  const runs = Array.from({ length: 5 }, () => {
    const sinceMs = performance.now();
    let count = 0;
    for (const _ of list()) count++;
    if (count !== expected) throw new Error(`found ${count} series, expected ${expected}`);
    return performance.now() - sinceMs;
  });
  return runs.sort((a, b) => a - b)[2] as number;
}

function measure(perDevice: number, hasTags: boolean) {
  const before = usedBytes();
  const schema = filled(perDevice, hasTags);
  const bytes = usedBytes() - before;
  const allMs = listingMs(() => schema.match(ALL, { prefix: true }), SERIES);
  const filter = { key: "line", value: "line 0", isPart: false };
  const tagMs = listingMs(() => schema.matchTag(ALL, { prefix: true }, filter), hasTags ? Math.ceil(SERIES / SETS) : 0);
  return { mib: bytes / 2 ** 20, allMs, tagMs };
}

console.log(`${SERIES} series with two tags each, ${SETS} distinct sets`);
for (const perDevice of [10, 100]) {
  const [without, { mib, allMs, tagMs }] = [measure(perDevice, false), measure(perDevice, true)];
  console.log(
    `${perDevice} series per device: ${mib.toFixed(0)} MiB, ${(mib / without.mib).toFixed(2)}x untagged (target: at most 1.3x); ` +
      `100 by tag in ${tagMs.toFixed(2)} ms, 1/${(allMs / tagMs).toFixed(0)} of listing all (target: at most 1/20)`,
  );
}
