import { expect, it } from "vitest";
import { type Contents, contentStanding } from "../src/base/content-difference.ts";

const right = { files: "f", schema: "s", deletions: "d", records: "r" };
const contents = (...list: readonly (Partial<typeof right> | undefined)[]): Contents =>
  new Map(list.map((one, i) => [i + 1, one && { ...right, ...one }]));

it("reports how a replica differs from the majority", () => {
  const found = contents({}, { schema: "x", records: "y" }, {});
  expect(contentStanding(1, found)).toEqual({ is: "agrees", in: [], from: [1, 3] });
  expect(contentStanding(2, found)).toEqual({ is: "differs", in: ["schema", "records"], from: [1, 3] });
});

it("needs a majority of all replicas, including those that do not respond", () => {
  expect(contentStanding(1, contents({}, undefined, undefined))).toEqual({ is: "unknown", in: [], from: [] });
  expect(contentStanding(1, contents({}, {}, undefined))).toEqual({ is: "agrees", in: [], from: [1, 2] });
  expect(contentStanding(3, contents({}, {}, undefined))).toEqual({ is: "unknown", in: [], from: [1, 2] });
  expect(contentStanding(1, contents({}))).toEqual({ is: "agrees", in: [], from: [1] });
});

it("reports that replicas differ when no majority agrees", () => {
  const two = contents({}, { files: "x" });
  for (const id of [1, 2]) expect(contentStanding(id, two)).toEqual({ is: "differs", in: ["files"], from: [] });
  const three = contents({}, { files: "x" }, { deletions: "y" });
  for (const id of [1, 2, 3])
    expect(contentStanding(id, three)).toEqual({ is: "differs", in: ["files", "deletions"], from: [] });
});
