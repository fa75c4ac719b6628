import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Plugin, RolldownOptions } from "rolldown";

export const ROOT = join(import.meta.dirname, "../..");
/** The files of the package `ringtide` that are not in Git. */
export const DIST = join(ROOT, "dist");

/** The only dependency that is not bundled, because its native code comes in a separate package per platform. */
const CHECKSUMS = "@node-rs/crc32";

const withoutCompiledChecksums: Plugin = {
  name: "checksums",
  resolveId: (id) => (id === CHECKSUMS ? join(import.meta.dirname, "checksums.ts") : null),
};

/** Bundles everything except Node's own modules. */
export function bundlingOf(input: Record<string, string>, ...plugins: Plugin[]): RolldownOptions {
  return { input, platform: "node", plugins: [withoutCompiledChecksums, ...plugins], cwd: ROOT };
}

/** Replaces a file atomically, because programs may be reading it, and several start scripts may be building at once. */
export function publish(path: string, content: string | Uint8Array): void {
  const temporary = `${path}.${process.pid}.tmp`;
  writeFileSync(temporary, content);
  renameSync(temporary, path);
}

/** The package.json of the project, which is also that of the package `ringtide`. */
export const MANIFEST = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
  readonly optionalDependencies: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
};
