/** Builds `@ringtide/client`, the library without the database, in `.tsbuild/client-package`. Run build.ts first. */
import { copyFileSync, cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DIST, MANIFEST, ROOT } from "./bundling.ts";

const DIRECTORY = join(ROOT, ".tsbuild/client-package");
const CHECKSUMS = "@node-rs/crc32";

rmSync(DIRECTORY, { recursive: true, force: true });
cpSync(join(DIST, "client"), DIRECTORY, { recursive: true });
copyFileSync(join(ROOT, "LICENSE"), join(DIRECTORY, "LICENSE"));
copyFileSync(join(ROOT, "packages/client/README.md"), join(DIRECTORY, "README.md"));

const { version, license, engines, main, types, exports, optionalDependencies } = MANIFEST;
const manifest = {
  name: "@ringtide/client",
  version,
  description: "The client library of Ringtide, a time-series database",
  license,
  engines,
  main,
  types,
  exports,
  optionalDependencies: { [CHECKSUMS]: optionalDependencies[CHECKSUMS] },
};
// The paths come from the package `ringtide`, where the library is in a subdirectory.
const text = JSON.stringify(manifest, null, 2).replaceAll("./dist/client/", "./");
writeFileSync(join(DIRECTORY, "package.json"), `${text}\n`);
