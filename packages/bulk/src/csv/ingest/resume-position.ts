import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import { ResumeFile, type ResumeOptions } from "../../writing/resume-file.ts";
import type { ReadOptions } from "../options.ts";
import { firstBytesOf, type TextFile } from "../parsing/text-file.ts";

/** All rows up to the one that begins in `line` are in the cluster, or in the file of rejected rows. */
export interface Place {
  readonly line: number;
  readonly rows: number;
  readonly rejected: number;
  readonly rejectedBytes: number;
  /** Rows without any value. */
  readonly empty: number;
  /** Rows whose time has lost digits. */
  readonly shortened: number;
  /** Rows of devices that were already older than their TTL. */
  readonly expired: number;
}

const START: Place = { line: 0, rows: 0, rejected: 0, rejectedBytes: 0, empty: 0, shortened: 0, expired: 0 };

/** Opens the resume file of an import, and finds the position to start from. */
export async function resumeImport(parts: ResumeOptions, file: TextFile, options: ReadOptions, rejectsPath: string) {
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
  // The files of 0.3.0 have fewer counts.
  const place = { ...START, ...saved.position };
  let reason: string | undefined;
  if (!saved.matches) reason = "the file, the flags or the cluster are others";
  else if (saved.deletedGroup !== undefined) reason = `${saved.deletedGroup} was deleted since`;
  else if (((await disk.stat(rejectsPath))?.sizeBytes ?? 0) < place.rejectedBytes)
    reason = `${rejectsPath} has lost rows`;
  if (reason === undefined) say(`going on after line ${place.line}, as ${path} says: remove it to begin anew`);
  else say(`${path} does not count, because ${reason}: the import begins anew`);
  return { resumeFile, first: reason === undefined ? place : START };
}
