import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const BUFFER = "packages/engine/test/row-buffer.long.test.ts";
const BATCH = "packages/tsfile/test/row-batch.test.ts";
const ENTRIES = "packages/engine/test/shared-entries.long.test.ts";
const THREADS = "packages/ingest/test/threads.long.test.ts";
const LASTS = "packages/engine/test/last-values.test.ts";
const NODES = "packages/cluster/test/nodes/row-batches.long.test.ts";

it.each([
  ["blocks-cut-by-true-memory", BUFFER, "by the weight of values"],
  ["page-reused-under-a-read", BUFFER, "a read keeps its rows"],
  ["new-base-starts-a-run", BUFFER, "are cut into the same blocks"],
  ["files-depend-on-the-flush-thread", "packages/engine/test/flush-thread.long.test.ts", "files are the same"],
  ["batches-of-a-body-overtake", THREADS, "the batches of a body in order"],
  ["body-cut-inside-a-string", THREADS, "whose line break ends a piece"],
  ["piece-of-a-dead-thread-skipped", THREADS, "fails a request if the thread"],
  ["negative-zero-narrowed", BATCH, "negative zero"],
  ["prefix-ends-within-a-name", BATCH, "the common prefix"],
  ["device-number-unchecked", BATCH, "a device number beyond"],
  ["received-ids-accepted", ENTRIES, "names a device by id"],
  ["path-numbers-outlive-their-stream", NODES, "a new stream begins again"],
  ["paths-numbered-for-an-older-node", NODES, "not numbered before cluster version 7"],
  ["lost-paths-unnoticed", "packages/tsfile/test/path-numbers.test.ts", "a lost update"],
  ["guessed-device-trusted", NODES, "is only a guess"],
  ["numbered-path-keeps-a-dropped-device", NODES, "its device is dropped"],
  ["refused-insert-fails-its-neighbors", ENTRIES, "does not fail its neighbors"],
  ["refused-insert-creates-series", ENTRIES, "would be refused creates no series"],
  ["series-created-before-the-request-table", ENTRIES, "does not recreate a deleted device"],
  ["cached-last-point-ignores-deletions", LASTS, "the cached last points"],
  ["cached-last-point-ignores-ttl", LASTS, "the cached last points"],
  ["unknown-id-acknowledged", ENTRIES, "the id of a deleted device"],
  ["delayed-insert-acknowledged-early", NODES, "inserts wait for commit_delay_ms"],
])("the tests of rows find the injected bug %s", async (name, file, test) => {
  await expectTestToCatch(name, file, test);
});
