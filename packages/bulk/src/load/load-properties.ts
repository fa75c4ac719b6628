import type { Session } from "@ringtide/client";
import { asRingtideError, type Disk, forEachConcurrently, hasCode } from "@ringtide/common";
import { type FoundProperties, propertiesIn } from "@ringtide/iotdb-files";
import { hasProperties, upsertProperties } from "../writing/properties.ts";

const AT_ONCE = 32;
const MAX_WAITING = 4096;
/** Further skipped series are only counted. */
const MAX_NAMED = 100;

interface Parts {
  readonly disk: Disk;
  readonly session: Session;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** Applies the aliases, tags and attributes in these data directories to the cluster's series. */
export async function loadProperties(sources: readonly string[], { disk, session, signal, say }: Parts) {
  const counts = { series: 0, leftOut: 0 };
  const leaveOut = (path: string, reason: string) => {
    if (++counts.leftOut <= MAX_NAMED) say(`skipped: aliases, tags and attributes of ${path}: ${reason}`);
  };
  const give = async (found: FoundProperties) => {
    signal.throwIfAborted();
    try {
      await upsertProperties(session, found.path, found);
      counts.series++;
    } catch (thrown) {
      // Series without rows were not loaded.
      if (hasCode(thrown, "PATH_NOT_FOUND")) return;
      const { code, message, spec } = asRingtideError(thrown);
      if (spec.judges === undefined && code !== "NO_PERMISSION") throw thrown;
      leaveOut(found.path, `${code}: ${message}`);
    }
  };
  const waiting: FoundProperties[] = [];
  for await (const found of propertiesIn(disk, sources)) {
    if (found.is === "unread") leaveOut(found.path, found.reason);
    else if (found.is === "outdated")
      say(
        `warning: ${found.path}: tags or attributes have changed since the schema snapshot, and these changes are not loaded. IoTDB 2 takes a snapshot when it shuts down cleanly`,
      );
    else if (hasProperties(found)) waiting.push(found);
    if (waiting.length === MAX_WAITING) await forEachConcurrently(waiting.splice(0), AT_ONCE, give);
  }
  await forEachConcurrently(waiting, AT_ONCE, give);
  return counts;
}
