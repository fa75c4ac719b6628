import type { Mutation } from "../mutation.ts";

const ENGINE = "packages/engine/src";

const ALL: readonly Mutation[] = [
  {
    name: "series-expiry-ignores-later-flush",
    file: `${ENGINE}/commands/apply.ts`,
    pattern: "  if (flushIndex !== undefined && flushIndex !== state.flushIndex) return 0;\n",
    replacement: "",
    what: "a device is removed although a file that the leader has not examined has a new row of it",
  },
  {
    name: "series-expiry-ignores-memtable",
    file: `${ENGINE}/memory/state.ts`,
    pattern: "    return !this.#memtable.has(device.id);\n",
    replacement: "    return true;\n",
    what: "a device is removed although the memtable has a new row of it",
  },
  {
    name: "series-expiry-travels",
    file: `${ENGINE}/commands/apply.ts`,
    pattern: "  return removeSeries(state, expiry, matched);\n",
    replacement: "  return deleteSeries(state, expiry, matched);\n",
    what: "sync clients get the removal of an expired device as a deletion",
  },
  {
    name: "series-expiry-ignores-sync-targets",
    file: `${ENGINE}/commands/empty-devices.ts`,
    pattern: "Math.min(examined.at(-1)?.record.order ?? 0, deliveredIndex(state, request))",
    replacement: "examined.at(-1)?.record.order ?? 0",
    what: "a device is removed although a sync target lacks its rows",
  },
  {
    name: "apply-checks-max-series",
    file: "packages/cluster/src/data/leader-writes.ts",
    pattern: "    this.#synced = new SyncedWrites(parts);\n",
    replacement: `    this.#synced = new SyncedWrites(parts);
    const storage = parts.storage();
    const apply = storage.apply.bind(storage);
    storage.apply = (index, payload) => {
      const fullNodes = parts.series.fullNodes([]);
      if (fullNodes.length === 0 || !addsRows(payload)) return apply(index, payload);
      const search = newSeriesOf(payload, storage, new SeriesLimits(fullNodes, false));
      let step = search.next();
      while (step.done !== true) step = search.next();
      if (step.value.length === 0) return apply(index, payload);
      storage.skip(index);
      return { ok: false, code: "SERIES_LIMIT", message: "the node has reached max_series" };
    };
`,
    what: "a replica on a full node does not apply committed entries that create series",
  },
  {
    name: "tenant-count-keeps-removed-series",
    file: `${ENGINE}/schema/schema.ts`,
    pattern: "    this.#tenants.count(device, sign);\n",
    replacement: "    if (sign === 1) this.#tenants.count(device, sign);\n",
    what: "a tenant's count of series does not fall when they are removed",
  },
];

/** Bugs in the expiry of series and in max_series. */
export const SERIES_MUTATIONS = ALL.map((mutation): Mutation => ({ scenario: "series", ...mutation }));
