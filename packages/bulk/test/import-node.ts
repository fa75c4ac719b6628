import { rmSync } from "node:fs";
import { startTestNode, type TestNode, temporaryDirectory } from "@ringtide/cli/test-node";
import type { Session } from "@ringtide/client";
import { afterAll, beforeAll } from "vitest";

/** Runs a node during the tests of the calling file, and provides a directory for their input files. */
export function nodeForImports(): { readonly session: Session; readonly directory: string } {
  let node: TestNode;
  let directory: string;
  beforeAll(async () => {
    directory = temporaryDirectory();
    node = await startTestNode();
  });
  afterAll(async () => {
    await node.end();
    rmSync(directory, { recursive: true });
  });
  return {
    get session() {
      return node.session;
    },
    get directory() {
      return directory;
    },
  };
}
