import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { temporaryDirectory } from "@ringtide/cli/test-node";
import { letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { PagedAnswer } from "../src/pager.ts";

const SCREEN = { rows: 24, columns: 80, release: () => undefined, takeBack: () => undefined };

it("consumes a result no faster than the pager reads it", async () => {
  const directory = temporaryDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [go, out] = [`${directory}/go`, `${directory}/out`];
  const answer = new PagedAnswer(`until [ -e '${go}' ]; do sleep 0.05; done; wc -c > '${out}'`, SCREEN);
  const signal = new AbortController().signal;
  const piece = "line\n".repeat(20_000);
  let pieces = 0;
  let writing: Promise<void>;
  // A write that is only slow ends the loop early, which the assertions allow.
  do {
    writing = answer.write(piece, signal);
    pieces++;
  } while (await Promise.race([writing.then(() => true), letTimePass(300).then(() => false)]));
  expect(pieces * piece.length).toBeLessThan(2 * 1024 * 1024);
  expect(existsSync(out)).toBe(false);
  writeFileSync(go, "");
  await writing;
  expect(await answer.end()).toBe(true);
  expect(Number(readFileSync(out, "utf8"))).toBe(pieces * piece.length);
});
