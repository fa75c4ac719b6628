import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { PROJECT } from "../../support/scripts.ts";
import { readCompressed } from "./archive.ts";
import { type Release, releaseOf } from "./releases.ts";
import { VERSIONS } from "./versions.ts";

export type Client = typeof import("@ringtide/client");

/** Native packages. The bundles of earlier versions use those of this project. */
const NATIVE = ["classic-level", "@node-rs/crc32"];

/** The node and the client library of a release. In `directory`, `@ringtide/client` resolves to that library. */
export class ReleasedPrograms {
  readonly directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  /** The node program, which takes the arguments of start-node.sh. The stop scripts recognize it by this path. */
  readonly node = `${this.directory}/dist/programs/node.js`;
  readonly conf: string;
  readonly release: Release;

  constructor(version: string) {
    this.release = releaseOf(version);
    this.conf = `${VERSIONS}/${version}/conf`;
    const client = `${this.directory}/node_modules/@ringtide/client`;
    mkdirSync(client, { recursive: true });
    writeFileSync(`${this.directory}/package.json`, '{ "type": "module" }');
    writeFileSync(`${client}/package.json`, '{ "type": "module", "exports": "./index.js" }');
    writeFileSync(`${client}/index.js`, readCompressed(`${VERSIONS}/${version}/client.js.br`));
    mkdirSync(dirname(this.node), { recursive: true });
    writeFileSync(this.node, readCompressed(`${VERSIONS}/${version}/node.js.br`));
    for (const name of NATIVE) {
      const link = `${this.directory}/node_modules/${name}`;
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(`${PROJECT}/node_modules/${name}`, link);
    }
  }

  async client(): Promise<Client> {
    return (await import(`${this.directory}/node_modules/@ringtide/client/index.js`)) as Client;
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
