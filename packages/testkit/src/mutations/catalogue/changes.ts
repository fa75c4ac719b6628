import type { Mutation } from "../mutation.ts";

const ENGINE = "packages/engine/src";
const CLUSTER = "packages/cluster/src";
const SESSION = "packages/session/src";

/** Bugs in the changes since a position, and in their readers. `change-mutations.faults.test.ts` names the test that catches each. */
export const CHANGE_MUTATIONS: readonly Mutation[] = [
  {
    name: "marks-without-the-files",
    file: `${ENGINE}/memory/marks.ts`,
    pattern: "    if (overwritten > this.#coversAfter) this.#coversAfter = overwritten;\n",
    replacement: "",
    what: "spans come from the marks although the ring has overwritten some of them",
  },
  {
    name: "buffer-has-its-oldest-version",
    file: `${ENGINE}/memory/row-buffer.ts`,
    pattern: "    table[buffer + INDEX] = index;\n",
    replacement: "    if (rows === 0) table[buffer + INDEX] = index;\n",
    what: "a row buffer keeps the log index of its first row, so its later rows are no changes",
  },
  {
    name: "compacted-file-has-its-oldest-version",
    file: `${ENGINE}/writing/compactor.ts`,
    pattern: "const order = Math.max(",
    replacement: "const order = Math.min(",
    what: "a compacted file has the version of its oldest input, so the rows of the others are no changes",
  },
  {
    name: "part-inherits-a-later-position",
    file: `${CLUSTER}/base/position.ts`,
    pattern: "      if (first >= to || end <= from) continue;\n",
    replacement:
      "      if (end === from && position.some((run) => run[0] === from && run[3] === history)) return { index, history };\n      if (first >= to || end <= from) continue;\n",
    what: "after a split, a new part is read from the position that its parent has reached since",
  },
  {
    name: "dropped-deletions-leave-no-gap",
    file: `${ENGINE}/changes/gaps.ts`,
    pattern: "if (lostDeletion > after)",
    replacement: "if (lostDeletion < 0)",
    what: "a reader is not told that deletions since its position are no longer retained",
  },
  {
    name: "horizon-has-no-version",
    file: `${ENGINE}/commands/entry-horizons.ts`,
    pattern: "Math.min(index, removal?.version ?? 0)",
    replacement: "0",
    what: "rows that expire or are trimmed before a reader has seen them leave no gap",
  },
  {
    name: "forced-quorum-is-no-fork",
    file: `${CLUSTER}/data/data-machine.ts`,
    pattern: "        if (entry.sequence === FORCED_SEQUENCE) this.#storage.changes.fork();\n",
    replacement: "",
    what: "a position from before a forced quorum skips the new entries that have the indexes of lost ones",
  },
  {
    name: "expiry-ignores-unread-rows",
    file: `${CLUSTER}/data/expiry-task.ts`,
    pattern: "all.filter((device) => !unread.mustStay(device, to))",
    replacement: "all",
    what: "a backlog that is older than its TTL expires before a reader has seen it",
  },
  {
    name: "horizon-read-before-the-rows",
    file: `${SESSION}/continuous/horizons.ts`,
    pattern: "return { highest, listed, of, confirm };",
    replacement: "return { highest, listed, of, confirm: NO_HORIZONS.confirm };",
    what: "a repair does not read the horizons again after the rows",
  },
  {
    name: "failover-loses-late-points",
    file: `${SESSION}/alerts/blind-spots.ts`,
    pattern: "this.#checkpoint = savedCheckpoint(saved);",
    replacement: "",
    what: "a node that takes over a rule ignores the late points that have arrived meanwhile",
  },
];
