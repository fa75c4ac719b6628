import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import { counted } from "@ringtide/common";
import { ResumeFile, type ResumeOptions } from "../../writing/resume-file.ts";
import type { ReadOptions } from "../options.ts";
import { firstBytesOf, type TextFile } from "../parsing/text-file.ts";

export const PROGRESS_SUFFIX = ".progress";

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
  /** The device that the table got below that of the import. */
  readonly movedTo?: string | undefined;
}

export const START: Place = { line: 0, rows: 0, rejected: 0, rejectedBytes: 0, empty: 0, shortened: 0, expired: 0 };

/** Says what an import had stored when it was interrupted. */
export function storedText({ line, rows, rejected, empty }: Place): string {
  if (rows === 0) return "No row is known to be stored, but the first ones may be";
  return `Stored so far: ${counted(rows - rejected - empty, "row")}, up to line ${line}, and possibly some later ones`;
}

export interface Resumption {
  readonly resumeFile: ResumeFile<Place>;
  /** Undefined if the import starts from scratch. */
  readonly saved: Place | undefined;
  /** If there is a resume file, says whether an import that starts at this position uses it. */
  readonly sayStart: (first: Place) => void;
}

/** Opens the resume file of an import, and finds the position to start from. */
export async function resumeImport(
  parts: ResumeOptions,
  file: Pick<TextFile, "path" | "signal">,
  options: ReadOptions,
  rejectsPath: string,
): Promise<Resumption> {
  const { disk, path, session, say } = parts;
  const { size, mtimeMs } = await stat(file.path);
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  const fingerprint = createHash("sha256")
    .update(JSON.stringify([session.cluster.clusterUuid, size, mtimeMs, given.sort()]))
    .update(await firstBytesOf(file.path, file.signal))
    .digest("hex");
  const resumeFile = new ResumeFile<Place>(parts, fingerprint, "-fd");
  const saved = await resumeFile.read();
  if (saved === undefined) return { resumeFile, saved: undefined, sayStart: () => {} };
  // Resume files of release 0.3.0 have fewer counters.
  const place = { ...START, ...saved.position };
  let reason: string | undefined;
  if (!saved.matches) reason = "the file, the flags or the cluster changed";
  else if (saved.deletedGroup !== undefined) reason = `${saved.deletedGroup} has been deleted`;
  else if (((await disk.stat(rejectsPath))?.sizeBytes ?? 0) < place.rejectedBytes)
    reason = `${rejectsPath} is missing rows`;
  const sayStart = ({ line }: Place): void =>
    line > 0
      ? say(`resuming after line ${line}; to start from scratch, remove ${path}`)
      : say(`ignoring ${path} because ${reason ?? "the table has another device"}: importing from scratch`);
  return { resumeFile, saved: reason === undefined ? place : undefined, sayStart };
}
