import { isForbiddenOnWindows, RingtideError } from "@ringtide/common";

/** A drive, or the first slash of a network share. An absolute path begins with these only on Windows. */
const WINDOWS_ROOT = /^(?:[a-z]:|\/)(?=\/)/i;

/** Resolves the directory of EXPORT SCHEMA. The client chooses it, so it must not escape `schema_export_dir`. */
export function confinedDirectory(given: string, schemaExportDirectory: string): string {
  const isWindows = WINDOWS_ROOT.test(schemaExportDirectory);
  const allowed = normalized(schemaExportDirectory, isWindows);
  const path = isWindows ? given.replaceAll("\\", "/") : given;
  const isAbsolute = path.startsWith("/") || (isWindows && WINDOWS_ROOT.test(path));
  const directory = normalized(isAbsolute ? path : `${allowed}/${path}`, isWindows);
  if (/\p{Cc}/u.test(given)) throw new RingtideError("SQL_SEMANTIC", "the directory name contains a control character");
  if (!`${directory}/`.startsWith(`${allowed}/`))
    throw new RingtideError(
      "NO_PERMISSION",
      `EXPORT SCHEMA writes only at or below ${allowed}, not to ${directory}: give a relative path such as 'today', or set schema_export_dir`,
    );
  const forbidden = isWindows ? directory.slice(allowed.length).split("/").find(isForbiddenOnWindows) : undefined;
  if (forbidden === undefined) return directory;
  throw new RingtideError("SQL_SEMANTIC", `Windows does not allow the directory name '${forbidden}': choose another`);
}

/** Removes `.`, `..` and empty components from an absolute path. */
function normalized(path: string, isWindows: boolean): string {
  const root = (isWindows && WINDOWS_ROOT.exec(path)?.[0]) || "";
  const names: string[] = [];
  for (const name of path.slice(root.length).split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  return root.toUpperCase() + names.map((name) => `/${name}`).join("");
}
