import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import { counted } from "@ringtide/common";
import { ResumeFile, type ResumeOptions } from "../../writing/resume-file.ts";
import type { ReadOptions } from "../options.ts";
import { firstBytesOf, type TextFile } from "../parsing/text-file.ts";

/** A resume position: all rows up to the one that starts at `line` are in the cluster or in the rejected-rows file. */
export interface Place {
  readonly line: number;
  readonly rows: number;
  readonly rejected: number;
  readonly rejectedBytes: number;
  /** Rows without any value. */
  readonly empty: number;
  /** Rows whose timestamp lost digits. */
  readonly shortened: number;
  /** Rows already older than their TTL, counted once per device. */
  readonly expired: number;
  /** The first run read marks such as `-` as null, because their series did not exist yet. */
  readonly hasNullMarks?: true;
}

export const START: Place = { line: 0, rows: 0, rejected: 0, rejectedBytes: 0, empty: 0, shortened: 0, expired: 0 };

/** Says what an import had stored when it was interrupted. */
export function storedText({ line, rows, rejected, empty }: Place): string {
  if (rows === 0) return "No row is known to be stored, but the first ones may be";
  return `Stored so far: ${counted(rows - rejected - empty, "row")}, up to line ${line}, and possibly some later ones`;
}

/** Opens the resume file of an import, and finds the position to start from. */
export async function resumeImport(
  parts: ResumeOptions,
  file: Pick<TextFile, "path" | "signal">,
  options: ReadOptions,
  rejectsPath: string,
) {
  const { disk, path, session, say } = parts;
  const { size, mtimeMs } = await stat(file.path);
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  const fingerprint = createHash("sha256")
    .update(JSON.stringify([session.cluster.clusterUuid, size, mtimeMs, given.sort()]))
    .update(await firstBytesOf(file.path, file.signal))
    .digest("hex");
  const resumeFile = new ResumeFile<Place>(parts, fingerprint, "-fd");
  const saved = await resumeFile.read();
  if (saved === undefined) return { resumeFile, first: START };
  // Resume files of release 0.3.0 have fewer counters.
  const place = { ...START, ...saved.position };
  let reason: string | undefined;
  if (!saved.matches) reason = "the file, the flags or the cluster changed";
  else if (saved.deletedGroup !== undefined) reason = `${saved.deletedGroup} has been deleted`;
  else if (((await disk.stat(rejectsPath))?.sizeBytes ?? 0) < place.rejectedBytes)
    reason = `${rejectsPath} is missing rows`;
  if (reason === undefined) say(`resuming after line ${place.line}; to start from scratch, remove ${path}`);
  else say(`ignoring ${path} because ${reason}: importing from scratch`);
  return { resumeFile, first: reason === undefined ? place : START };
}
