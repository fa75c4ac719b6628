import { writeFileSync } from "node:fs";
import { join } from "node:path";
import asc from "assemblyscript/asc";

const DIRECTORY = join(import.meta.dirname, "..");
const FLAGS = "--runtime stub --enable simd -O3 --noAssert";

/** Compiles `assembly/loops.ts`, and returns the text of `src/generated/loops.ts`. */
export async function generate(): Promise<string> {
  let module: string | Uint8Array | undefined;
  const { error, stderr } = await asc.main(
    ["assembly/loops.ts", "--baseDir", DIRECTORY, "--outFile", "loops.wasm", ...FLAGS.split(" ")],
    {
      writeFile: (_name, content) => {
        module = content;
      },
    },
  );
  if (error !== null || module === undefined) throw new Error(`assembly/loops.ts does not compile: ${stderr}`);
  return `// Generated from assembly/loops.ts by \`npm run generate -- wasm\`.
export const MODULE =
  "${Buffer.from(module).toString("base64")}";
`;
}

if (import.meta.main) writeFileSync(join(DIRECTORY, "src/generated/loops.ts"), await generate());
