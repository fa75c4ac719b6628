import type { SimLogLine } from "../ports/sim-logger.ts";
import type { Coverage } from "./coverage.ts";

/** Maps log messages of the nodes to events in the coverage table. */
const EVENTS: Readonly<Record<string, string>> = {
  "snapshot made": "snapshot made",
  "snapshot installed": "snapshot installed",
  "compaction finished": "files merged",
  "log segments unlinked": "log segment removed",
  "torn tail of the log cut": "torn tail cut",
  "torn segment removed": "torn tail cut",
  "a replica has moved away and is removed here": "replica deleted",
  "data file repaired": "data file repaired",
  "a replica that differed has the state of the others": "differing replica mended",
  "the key-value store was rebuilt": "store rebuilt",
  "all members know a newer encoder: it is used from now on": "newer encoder used",
  "little free space: inserts are refused": "disk nearly full",
  "hardly any free space: no writes are taken": "disk nearly full",
  "this replica has caught up, and may vote": "damaged log recovered",
};

export function countLogLine({ message }: SimLogLine, coverage: Coverage): void {
  const name = EVENTS[message];
  if (name !== undefined) coverage.add(name);
}
