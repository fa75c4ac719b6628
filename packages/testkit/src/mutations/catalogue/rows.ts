import type { Mutation } from "../mutation.ts";

const MEMORY = "packages/engine/src/memory";

const BATCH = "packages/tsfile/src/row-batch";
const BODY = "packages/ingest/src/lines/body.ts";
const COMMANDS = "packages/engine/src/commands";

/**
 * Bugs in rows that the tests of tsfile, engine, cluster and ingest find. The simulator does not: its nodes all run one release
 * and send valid batches, and their memtables are far smaller than a full row buffer.
 */
export const ROW_MUTATIONS: readonly Mutation[] = [
  {
    name: "blocks-cut-by-true-memory",
    file: `${MEMORY}/row-buffer.ts`,
    pattern: "ROW_WEIGHT + format.types.length * VALUE_WEIGHT + textUnitsOf(format, memory, start) * TEXT_UNIT_WEIGHT",
    replacement: "10 + format.sizeAt(memory, start)",
    what: "single rows become a block when their true memory reaches the limit, so an earlier release writes other files",
  },
  {
    name: "page-reused-under-a-read",
    file: `${MEMORY}/row-pages.ts`,
    pattern: "this.#pages = this.#pages.slice();",
    replacement: "",
    what: "a page's number goes to new rows while a read still refers to the old ones",
  },
  {
    name: "new-base-starts-a-run",
    file: `${MEMORY}/row-buffer.ts`,
    pattern: "if (width !== this.#get(buffer, RUN_WIDTH)) return false;",
    replacement: "if (format !== this.#runFormat(buffer)) return false;",
    what: "rows with other bases start a new run, whose weight moves the end of the block",
  },
  {
    name: "files-depend-on-the-flush-thread",
    file: "packages/engine/src/writing/flush-task.ts",
    pattern: "new Memtable(input.memtable.encoderVersion,",
    replacement: "new Memtable(input.encoderVersion,",
    what: "the flush thread encodes buffered rows with another version than the event loop does",
  },
  {
    name: "batches-of-a-body-overtake",
    file: BODY,
    pattern: "await this.#caller.node.sessions.shared.inTime(this.#writing);\n    this.#waitedMs",
    replacement: "this.#writing = Promise.resolve();\n    this.#waitedMs",
    what: "a batch does not wait for the previous one of its body, so the earlier of two points may win",
  },
  {
    name: "body-cut-inside-a-string",
    file: "packages/ingest/src/lines/parser.ts",
    pattern: "next === INCOMPLETE && !this.#isLast ? next : this.#refuseLine(at, next);",
    replacement: "next === INCOMPLETE ? bytes.indexOf(LF, at) + 1 : this.#refuseLine(at, next);",
    what: "a piece ends at a line break within a string, whose rest is then read as lines",
  },
  {
    name: "piece-of-a-dead-thread-skipped",
    file: BODY,
    pattern: "await this.#parseOn(threads, piece, buffer);",
    replacement:
      "await this.#parseOn(threads, piece, buffer).catch(() => ({ ...this.#progress, parsedBytes: piece.bytes.length, refusals: [], adjustments: [], timed: [] }));",
    what: "the lines of a thread that has died count as written",
  },
  {
    name: "negative-zero-narrowed",
    file: `${BATCH}/narrowing.ts`,
    pattern: "if (Object.is(value, -0)) return undefined;",
    replacement: "",
    what: "−0 loses its sign in a narrow column",
  },
  {
    name: "prefix-ends-within-a-name",
    file: `${BATCH}/batch.ts`,
    pattern: "device.indexOf(below) !== 0",
    replacement: "device.indexOf(prefix) !== 0",
    what: "a privilege on root.a covers the rows of root.ab in the same batch",
  },
  {
    name: "device-number-unchecked",
    file: `${BATCH}/wire.ts`,
    pattern: "this.#paths[code / 2] ?? reader.fail(",
    replacement: "this.#paths[code / 2] ?? String(",
    what: "a device number beyond the paths of its batch is accepted",
  },
  {
    name: "received-ids-accepted",
    file: `${BATCH}/wire.ts`,
    pattern: "numbered[device] ??",
    replacement: "numbered[device] ?? { text: device } ??",
    what: "a coordinator can name a device by id, and so bypass the privileges on its path",
  },
  {
    name: "path-numbers-outlive-their-stream",
    file: "packages/cluster/src/transport/forwarder.ts",
    pattern: "paths: new PathSender()",
    replacement: "paths: (this.kept ??= new PathSender())",
    what: "after a reconnect, a coordinator sends numbers that the leader does not know",
  },
  {
    name: "paths-numbered-for-an-older-node",
    file: "packages/cluster/src/coordinator/coordinator.ts",
    pattern: 'supports(metaState, "numberedPaths")',
    replacement: "true",
    what: "a leader of the previous release gets numbers instead of paths",
  },
  {
    name: "lost-paths-unnoticed",
    file: `${BATCH}/path-numbers.ts`,
    pattern: "sequence !== this.#nextSequence",
    replacement: "false",
    what: "after a lost update, numbers stand for other paths, whose privileges were not checked",
  },
  {
    name: "guessed-device-trusted",
    file: "packages/engine/src/schema/row-targets.ts",
    pattern: "guess?.path === path ? guess",
    replacement: "guess !== undefined ? guess",
    what: "a row goes to the device that has its path's remembered id, although that id comes from another group",
  },
  {
    name: "numbered-path-keeps-a-dropped-device",
    file: "packages/engine/src/schema/row-targets.ts",
    pattern: "if (device === undefined) return undefined;",
    replacement: "if (device === undefined) return known.kept;\n    known.kept = { ...device };",
    what: "a path keeps the id of its dropped device",
  },
  {
    name: "refused-insert-fails-its-neighbors",
    file: `${COMMANDS}/apply.ts`,
    pattern: "if (!REFUSALS.has(asRingtideError(thrown).code)) throw thrown;",
    replacement: "return { ok: false, code: thrown.code, message: thrown.message };",
    what: "one refused insert fails all inserts of its entry",
  },
  {
    name: "series-created-before-the-request-table",
    file: `${COMMANDS}/inserts.ts`,
    pattern: "  return () => {\n    if (creations !== undefined) state.create(creations);",
    replacement: "  if (creations !== undefined) state.create(creations);\n  return () => {",
    what: "a duplicate recreates a deleted device",
  },
  {
    name: "refused-insert-creates-series",
    file: `${COMMANDS}/inserts.ts`,
    pattern: "    judgeBlock(creations, facts, facts, rules);\n",
    replacement:
      "    try { judgeBlock(creations, facts, facts, rules); } catch (error) { creations.commit(() => {}); throw error; }\n",
    what: "a refused insert leaves the series of its earlier rows",
  },
  {
    name: "cached-last-point-ignores-deletions",
    file: "packages/engine/src/scanning/last-of-devices.ts",
    pattern: "search.set(i, time, value, version, record.index);",
    replacement: "search.set(i, time, value, version, Infinity);",
    what: "the cached last point of a pack is returned although it was deleted since",
  },
  {
    name: "cached-last-point-ignores-ttl",
    file: "packages/engine/src/scanning/last-of-devices.ts",
    pattern: "times === undefined || search.isLater(i, time, version)",
    replacement: "true",
    what: "the cached last point of a pack is returned although it has expired since",
  },
  {
    name: "unknown-id-acknowledged",
    file: `${COMMANDS}/apply.ts`,
    pattern: "if (!isTaken) declined.push(i);",
    replacement: 'if (!isTaken && typeof batch.devices[0] === "string") declined.push(i);',
    what: "rows with an unknown device id are dropped, but acknowledged",
  },
  {
    name: "delayed-insert-acknowledged-early",
    file: "packages/cluster/src/coordinator/shared-entries.ts",
    pattern: "entry.answers.push(answer);",
    replacement: "if (this.delayMs > 0) answer(undefined);\n    entry.answers.push(answer);",
    what: "an insert that waits for commit_delay_ms is acknowledged before it is in the log",
  },
];
