import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Returns the files below a directory that contain a text. */
export function filesWith(text: string, directory: string): string[] {
  try {
    return readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .filter((path) => readFileSync(path).includes(text));
  } catch (error) {
    // A running node has removed a file since it was listed.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return filesWith(text, directory);
    throw error;
  }
}
