import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const LICENSES_FILE = "THIRD-PARTY-LICENSES.txt";

/** Returns the licenses of all npm packages that contain these modules. */
export function licensesOf(moduleIds: readonly string[]): string {
  const packages = moduleIds.flatMap((id) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []);
  const texts = [...new Set(packages)].toSorted().map((path) => {
    const { name, version, license } = JSON.parse(readFileSync(join(path, "package.json"), "utf8")) as {
      name: string;
      version: string;
      license: string;
    };
    const own = globSync(["{LICEN[CS]E,licen[cs]e}*", "deps/**/{LICENSE,COPYING}"], { cwd: path }).map((file) =>
      readFileSync(join(path, file), "utf8").trim(),
    );
    return [`${name} ${version}, ${license}`, ...own].join("\n\n");
  });
  return `These files include the following third-party work.\n\n${texts.join(`\n\n${"-".repeat(80)}\n\n`)}\n`;
}

/** Writes these licenses to a file next to the bundle. */
export function writeLicenses(directory: string, moduleIds: readonly string[]): void {
  writeFileSync(join(directory, LICENSES_FILE), licensesOf(moduleIds));
}
