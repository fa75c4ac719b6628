import { createHash } from "node:crypto";
import type { FoundFile } from "@ringtide/iotdb-files";
import { ResumeFile, type ResumeOptions } from "../writing/resume-file.ts";

/** A resume position: the first `files` files are loaded, and the next one up to `offset`. */
export interface Place {
  readonly files: number;
  readonly offset?: number | undefined;
  /** The indexes of the files with data that can never be loaded. */
  readonly partly: readonly number[];
}

const START: Place = { files: 0, partly: [] };

/**
 * Opens the resume file of a load, and finds the position to start from. `settings` are the cluster and the flags that
 * change what is written. The file stores one position in the order of the files, not a list of loaded files: an older
 * file that was loaded after a newer one would overwrite its values.
 */
export async function resumeLoad(options: ResumeOptions, files: readonly FoundFile[], settings: readonly unknown[]) {
  const { disk, path, say } = options;
  const hash = createHash("sha256").update(JSON.stringify(settings));
  for (const file of files) {
    const deletions = [await disk.stat(`${file.target}.mods`), await disk.stat(`${file.target}.mods2`)];
    hash.update(JSON.stringify([file, deletions]));
  }
  const resumeFile = new ResumeFile<Place>(options, hash.digest("hex"), "--progress");
  const saved = await resumeFile.read();
  if (saved === undefined) return { resumeFile, first: START };
  const { matches, deletedGroup, position } = saved;
  if (matches && deletedGroup === undefined) return { resumeFile, first: position };
  const reason = matches ? `${deletedGroup} has been deleted` : "it is for other files, flags or another cluster";
  say(`ignoring ${path} because ${reason}: loading from scratch`);
  return { resumeFile, first: START };
}
