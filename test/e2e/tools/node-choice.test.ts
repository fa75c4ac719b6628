import { execFile } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";

/** A program for another system, whose interpreter is missing. npm installs such a program where libc is not glibc. */
const FOREIGN = "#!/lib/ld-of-another-system\n";

describe("when the Node.js that npm installed does not run", () => {
  /** The project as npm leaves it on such a system. The link makes its modules available. */
  const home = temporaryDirectory();
  const own = `${home}/node_modules/.bin/node`;

  beforeAll(() => {
    cpSync(`${PROJECT}/sbin`, `${home}/sbin`, { recursive: true });
    for (const name of ["packages", "scripts"]) symlinkSync(`${PROJECT}/${name}`, `${home}/${name}`);
    program("node_modules/.bin", FOREIGN);
    writeFileSync(`${home}/node_modules/.package-lock.json`, "{}");
    // The copy has no bundler. Where bundles cannot be written, the programs run from their sources.
    writeFileSync(`${home}/.tsbuild`, "");
  });
  afterAll(() => rmSync(home, { recursive: true, force: true }));

  /** Creates a directory with a program named `node`. */
  function program(directory: string, text: string): string {
    mkdirSync(`${home}/${directory}`, { recursive: true });
    writeFileSync(`${home}/${directory}/node`, text);
    chmodSync(`${home}/${directory}/node`, 0o755);
    return `${home}/${directory}`;
  }

  function run(script: string, ...path: string[]): Promise<{ code: unknown; out: string; err: string }> {
    const env = { ...process.env, PATH: [...path, "/usr/bin", "/bin"].join(":") };
    return new Promise((resolve) => {
      execFile(`${home}/sbin/${script}`, ["--help"], { env }, (error, out, err) =>
        resolve({ code: error?.code ?? 0, out, err }),
      );
    });
  }

  it("scripts use the first one on the PATH that runs and is new enough", async () => {
    const good = program("good", `#!/bin/sh\nexec "${process.execPath}" "$@"\n`);
    const old = program("old", "#!/bin/sh\necho v22.1.0\n");
    for (const script of ["start-node.sh", "start-cli.sh", "nodetool.sh", "local-cluster.sh"]) {
      const { code, out, err } = await run(script, `${home}/node_modules/.bin`, old, good);
      expect({ script, code, err }).toEqual({ script, code: 0, err: "" });
      expect(out).toContain("Examples:");
    }
  });

  it("scripts list what they tried when none is usable", async () => {
    const old = program("old", "#!/bin/sh\necho v22.1.0\n");
    const { code, err } = await run("nodetool.sh", `${home}/node_modules/.bin`, old);
    expect(code).toBe(1);
    expect(err.split("\n").slice(0, 3)).toEqual([
      "Node.js 24 or newer must be on the PATH (https://nodejs.org). Tried:",
      `  ${own}: does not run on this system`,
      `  ${old}/node: is version 22`,
    ]);
  });
});
