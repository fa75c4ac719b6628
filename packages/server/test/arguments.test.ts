import { expect, it } from "vitest";
import { readArguments } from "../src/arguments.ts";

it.each([
  [["--replace"], { replace: true, node: undefined, acceptsStale: false }],
  [["--replace-node=3"], { replace: true, node: 3, acceptsStale: false }],
  [["--replace", "--replace-node", "3"], { replace: true, node: 3, acceptsStale: false }],
  [["--accept-stale", "-c", "conf"], { replace: false, node: undefined, acceptsStale: true }],
])("add-node.sh reads %j", (flags, join) => {
  expect(readArguments(["add", ...flags])).toMatchObject({ join, flags: {} });
});

it.each([
  ["--replace", ["--replace"]],
  ["--replace-node", ["--replace-node", "3"]],
  ["--replace-node", ["--replace-node=3"]],
  ["--accept-stale", ["--accept-stale", "-c", "conf"]],
])("start-node.sh names the script that has %s", (flag, flags) => {
  expect(() => readArguments(flags)).toThrow(`${flag} is a flag of add-node.sh`);
});
