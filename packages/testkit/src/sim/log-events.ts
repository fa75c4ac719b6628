import type { SimLogLine } from "../ports/sim-logger.ts";
import type { Coverage } from "./coverage.ts";

/** Maps log messages of the nodes to events in the coverage table. */
const EVENTS: Readonly<Record<string, string>> = {
  "snapshot created": "snapshot created",
  "snapshot installed": "snapshot installed",
  "compaction finished": "files compacted",
  "log segments unlinked": "log segment removed",
  "torn tail of the log truncated": "torn tail truncated",
  "torn segment removed": "torn tail truncated",
  "removed a replica that has moved to another node": "replica deleted",
  "data file repaired": "data file repaired",
  "a replica that differed agrees with the others again": "differing replica repaired",
  "the key-value store was rebuilt": "store rebuilt",
  "switched to a newer encoder, which all members support": "newer encoder used",
  "disk space is low; inserts are rejected": "disk nearly full",
  "disk is almost full; only writes that free space are accepted": "disk nearly full",
  "flush failed: the disk is full; retrying until space is available": "flush retried on a full disk",
  "replica has caught up and may vote": "damaged log recovered",
};

export function countLogLine({ message }: SimLogLine, coverage: Coverage): void {
  const name = EVENTS[message];
  if (name !== undefined) coverage.add(name);
}
