import type { Mutation } from "../mutation.ts";

const ENGINE = "packages/engine/src";

/** Bugs in reading, writing and salvaging the blocks that devices with few rows share. */
export const PACK_MUTATIONS: readonly Mutation[] = [
  {
    name: "member-gets-a-row-of-its-neighbor",
    file: `${ENGINE}/sources/pack-member.ts`,
    pattern: "    return {\n",
    replacement: "    if (member + 1 < pack.members) own[rows - 1]++;\n    return {\n",
    what: "the last row of a device in a pack has the values of the next device",
  },
  {
    name: "pack-statistics-answer-for-a-member",
    file: `${ENGINE}/sources/pack-member.ts`,
    pattern: "  statistics(): undefined {\n    return undefined;\n",
    replacement:
      "  statistics(column: number) {\n    return { ...this.pack.header.statistics(column + 1), firstTime: this.first, lastTime: this.last };\n",
    what: "an aggregate of one device uses the statistics of all devices in its pack",
    scenario: "expiry",
  },
  {
    name: "deletion-hits-the-whole-pack",
    file: `${ENGINE}/writing/stored-files.ts`,
    pattern: "deletions: deletions?.of(id) ?? NO_DELETIONS",
    replacement:
      "deletions: (deletions?.all() ?? []).flatMap((one) => one.deviceId === id ? [one] : blocks.filter((block) => block.pack?.deviceIds.includes(one.deviceId)).map((block) => ({ ...one, seriesIds: new Set(block.seriesIds) })))",
    what: "a compaction applies the deletion of one device to all devices in its pack",
  },
  {
    name: "part-keeps-foreign-members",
    file: `${ENGINE}/writing/stored-files.ts`,
    pattern: "(slots !== undefined && !ownsSlot(slots, slot))",
    replacement:
      "(slots !== undefined && !ownsSlot(slots, slot) && (await Promise.all(this.#files.map((file) => file.blocksOf(id)))).flat().every((block) => block.pack === undefined))",
    what: "after a split, a group drops the blocks of other groups' devices, but keeps their rows in packs",
  },
  {
    name: "retried-flush-writes-other-bytes",
    file: `${ENGINE}/writing/flusher.ts`,
    pattern: "return encodeParts(input,",
    replacement: "return encodeParts({ ...input, blockRows: this.#room.isFull ? 8 : input.blockRows },",
    what: "a flush that is retried after a full disk writes no packs, so replicas write different files",
  },
  {
    name: "salvage-reports-one-member",
    file: "packages/tsfile/src/file/salvaged-pack.ts",
    pattern: "if (damaged.length > 0) lost.push(",
    replacement: "if (damaged.length > 0 && member === 0) lost.push(",
    what: "the loss of a pack's column is reported only for its first device",
  },
];
