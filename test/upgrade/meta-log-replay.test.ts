/* A node that opens a release's directory starts from its meta checkpoint, and so skips the earlier entries of the meta log. */

import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decodeMetaCommand, type FormationRecord, MetaState, MetaStore } from "@ringtide/cluster";
import { ByteReader, META_GROUP, nullLogger, utf8Text } from "@ringtide/common";
import { createDisk, openLevelKv } from "@ringtide/common/node";
import { type Entry, EntryKind } from "@ringtide/raft";
import { readLogDirectory } from "@ringtide/raftlog";
import { expect, it, onTestFinished } from "vitest";
import { unpackDirectory } from "./support/archive.ts";
import { VERSIONS } from "./support/versions.ts";

/** These directories still have the first segment of their log. */
const ARCHIVES = globSync(["*/three-nodes.tar.br", "*/pipelines/*.tar.br"], { cwd: VERSIONS }).sort();

async function metaLogOf(dataDirectory: string): Promise<Entry[]> {
  const entries: Entry[] = [];
  // A new leader's entry replaces those from its index on.
  for await (const found of readLogDirectory(createDisk(), `${dataDirectory}/log`))
    if ("entry" in found && found.group === META_GROUP)
      entries.splice(found.entry.index - 1, entries.length, found.entry);
  return entries;
}

async function checkpointOf(dataDirectory: string): Promise<MetaState> {
  const identity = JSON.parse(readFileSync(`${dataDirectory}/identity.json`, "utf8")) as { formation: FormationRecord };
  const kv = await openLevelKv(`${dataDirectory}/kv`);
  onTestFinished(() => kv.close());
  return (await MetaStore.open(kv, createDisk(), identity.formation, nullLogger)).state;
}

/** The command as the release wrote it, after the request id of 25 bytes. */
function writtenCommand({ payload }: Entry): unknown {
  const reader = new ByteReader(payload.subarray(25), "meta command");
  // Release 0.5.0 copies `isExact` from the statement into a grant, but does not read it from the log.
  const { isExact: _, ...command } = JSON.parse(reader.text()) as Record<string, unknown>;
  return command;
}

const jsonOf = (state: MetaState): string => utf8Text(state.encode(new Uint8Array(0)));

it.each(ARCHIVES)("the whole meta log of %s replays", async (archive) => {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  unpackDirectory(join(VERSIONS, archive), directory);
  const [dataDirectory] = globSync(`${directory}/**/node-1/data`) as [string];
  const entries = await metaLogOf(dataDirectory);
  const checkpoint = await checkpointOf(dataDirectory);
  expect(entries.map(({ index }) => index)).toEqual(entries.map((_, at) => at + 1));
  expect(entries.length).toBeGreaterThanOrEqual(checkpoint.appliedIndex);

  const commands = entries.filter(({ kind }) => kind === EntryKind.PHYSICAL_PLAN);
  expect(commands).not.toEqual([]);
  for (const entry of commands) expect(decodeMetaCommand(entry.payload).command).toEqual(writtenCommand(entry));

  const state = new MetaState(checkpoint.formation, undefined);
  for (const entry of entries) {
    state.apply(entry);
    // The directories of 0.1.0 and 0.2.0 have no checkpoint. `directories.test.ts` checks their replayed state.
    if (entry.index === checkpoint.appliedIndex) expect(jsonOf(state)).toBe(jsonOf(checkpoint));
  }
});
