import { findPrefix } from "@ringtide/common";
import type { Principal } from "./principal.ts";

/** The series that a user may read. */
export class View {
  /** The user may read the series at and below these paths. */
  readonly paths: readonly string[];
  /** True if the statement's paths cover more than that. */
  readonly isPart: boolean;
  readonly #paths: ReadonlySet<string>;
  readonly #above = new Set<string>();

  constructor(paths: readonly string[], isPart: boolean) {
    this.paths = paths;
    this.isPart = isPart;
    this.#paths = new Set(paths);
    for (const path of paths)
      findPrefix(path, (prefix) => {
        this.#above.add(prefix);
        return false;
      });
  }

  /** A storage group is visible to users who may read any part of it. */
  hasStorageGroup(path: string): boolean {
    return this.#above.has(path) || findPrefix(path, (prefix) => this.#paths.has(prefix)) !== undefined;
  }
}

/** Returns the note that a result omits what the user may not read. */
export function notesOn(view: View | undefined, { name }: Principal): readonly string[] {
  return view?.isPart === true ? [`the result is limited to what user ${name} may read; there may be more`] : [];
}
