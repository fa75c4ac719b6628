import { PathPattern } from "@ringtide/common";
import { textColumn } from "../columns.ts";
import { mergeSorted } from "../operators/merge.ts";
import { ROW_CHARACTERS } from "../summary-rows.ts";
import { encodeRows } from "../wire/rows.ts";
import { DevicePaths } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { derivedFrom } from "./summary-cache.ts";
import type { Listing, Row, Summary } from "./summary-listing.ts";
import { Shapes } from "./summary-shapes.ts";
import { TagLists } from "./summary-tags.ts";
import { chosenDevices } from "./tag-choice.ts";

const DEVICES_PER_STEP = 64;
const ADVICE = "name a measurement, add a condition on tags, or use LIMIT";

/**
 * Sends the rows that `summary-rows.ts` describes. A pattern of the fragment is `path.**` for the devices at and below a
 * path, or `path.*!` for one device.
 */
export async function* summarize(context: ReplicaContext, summary: Summary): AsyncGenerator<Uint8Array> {
  const { fragment, pacer } = context;
  const lists: (readonly Row[])[] = [];
  for (const pattern of fragment.patterns) lists.push(await (await listingOf(context, pattern, summary)).rows(pacer));
  const rows = await mergeSorted(lists, ({ key }) => key, pacer);
  for (let from = 0, to = 0; from < rows.length; from = to) {
    for (let size = 0; to < rows.length && size < ROW_CHARACTERS; to++) {
      const { key, details } = rows[to] as Row;
      size += key.length + details.length;
    }
    const some = rows.slice(from, to);
    const columns = [some.map(({ key }) => key), some.map(({ details }) => details)].map(textColumn);
    yield* encodeRows(0, { rows: some.length, times: undefined, columns });
    await pacer.pace();
  }
}

async function listingOf(context: ReplicaContext, pattern: string, summary: Summary): Promise<Listing> {
  const { fragment, reader, budget, pacer } = context;
  const create = () => (summary.of === "names" ? new Shapes(fragment.visible) : new TagLists(summary));
  // A list of series is as large as the schema, and would displace the indexes from the cache.
  if (fragment.pathTags?.condition === undefined && summary.of !== "series" && pattern.endsWith(".**")) {
    const cached = await derivedFrom(context, new PathPattern(pattern).exactPrefix.join("."), [summary], create);
    budget.reserve(cached.bytes, ADVICE);
    return cached;
  }
  const listing = create();
  let steps = 0;
  for await (const { devices, partly } of chosenDevices(context, new DevicePaths([pattern])))
    for (const device of devices) {
      if (++steps % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
      const [all, ids] = [reader.schema.ofDevice(device), partly?.get(device)];
      const series = ids === undefined ? all : all.filter(({ id }) => ids.has(id));
      const before = listing.bytes;
      if (series.length > 0) listing.add(device, { hasStoredTags: true, ofDevice: () => series });
      budget.reserve(listing.bytes - before, ADVICE);
    }
  return listing;
}
