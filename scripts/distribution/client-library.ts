import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Plugin, rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import { bundlingOf, ROOT } from "./bundling.ts";
import { writeLicenses } from "./licenses.ts";

const ENTRY = "packages/client/src/index.ts";
const TYPES = join(ROOT, ".tsbuild/client-types");

/**
 * Writes the client library as index.cjs, plus an index.mjs that re-exports it, each with type declarations. An
 * application that both imports and requires the library thus gets only one copy of each class.
 */
export async function bundleClient(directory: string): Promise<void> {
  const build = await rolldown({ ...bundlingOf({ index: ENTRY }), treeshake: { moduleSideEffects: false } });
  const { output } = await build.write({ dir: directory, format: "cjs", entryFileNames: "[name].cjs" });
  await build.close();
  const [{ exports, moduleIds }] = output;
  const names = exports.toSorted().join(", ");
  writeFileSync(
    join(directory, "index.mjs"),
    `import client from "./index.cjs";\nexport const { ${names} } = client;\n`,
  );
  await bundleTypes(directory);
  writeFileSync(join(directory, "index.d.mts"), 'export * from "./index.cjs";\n');
  writeLicenses(directory, moduleIds);
}

/** Writes all declarations into one file that needs no other package. */
async function bundleTypes(directory: string): Promise<void> {
  rmSync(TYPES, { recursive: true, force: true });
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  execFileSync(process.execPath, [tsc, "-p", join(import.meta.dirname, "tsconfig.client.json"), "--outDir", TYPES], {
    stdio: "inherit",
  });
  const build = await rolldown({
    input: { index: join(TYPES, "client/src/index.d.ts") },
    plugins: [declarations, dts({ dtsOnly: true, tsconfig: false })],
  });
  await build.write({ dir: directory, entryFileNames: "[name].cts" });
  await build.close();
}

/** A stub for protobufjs, whose types users lack because it is bundled. Only our internal types use these names. */
const PROTOBUF = "\0protobuf.d.ts";
const PROTOBUF_TYPES =
  "declare const protobuf: { Reader: new (bytes: Uint8Array) => object; BufferWriter: new () => object };";

const declarations: Plugin = {
  name: "declarations",
  resolveId: {
    order: "pre",
    handler(id, importer = "") {
      if (id === "protobufjs/minimal.js") return PROTOBUF;
      const ours = /^@ringtide\/([a-z]+)(\/[a-z]+)?$/.exec(id);
      if (ours !== null) return join(TYPES, `${ours[1]}/src${ours[2] ?? ""}/index.d.ts`);
      return id.startsWith(".") ? join(importer, "..", id.replace(/(?<![.]d)[.]ts$/, ".d.ts")) : null;
    },
  },
  load: (id) => (id === PROTOBUF ? `${PROTOBUF_TYPES}\nexport default protobuf;\n` : null),
};
