import { asRingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { checkStep } from "../src/manifest.ts";

const STATE = { name: "state", sizeBytes: 1, digest: "7bb1b7ca869aa7ff" };
const FILE = { ...STATE, name: "16-0000000000000025.tsfile", points: 48, devices: 10, from: "-1", to: "13" };
const MANIFEST = {
  kind: "backup",
  id: "a",
  tidying: 0,
  release: "0.5.0",
  cluster: {
    uuid: "b",
    firstUuid: "c",
    name: "default",
    precision: "ms",
    slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
    version: 5,
    formedAtVersion: 4,
  },
  beganMs: 1000,
  beganAfter: 0,
  takenMs: 2000,
  meta: JSON.stringify({ format: 1, index: 75, storageGroups: ["root.a"], drops: [], requests: "010000000000" }),
  groups: [
    {
      group: 16,
      epoch: 0,
      slots: [[0, 10_000]],
      takenMs: 1500,
      index: 59,
      groupState: "01",
      state: STATE,
      stateParts: [STATE],
      files: [FILE],
    },
  ],
};
const PRUNE = { kind: "tidying", id: "d", keeps: [1], removes: ["upload"] };
const REPLACEMENTS = [undefined, null, true, -1, 0, 0.5, 1, 2 ** 32, 2 ** 53 - 1, 2 ** 53, "", "1", "ns", [], {}];

/** Yields one line for each field within `part`, with the replacements that leave `step` valid. */
function* acceptedValues(step: object, part: unknown, path: string): Generator<string> {
  if (typeof part !== "object" || part === null) return;
  for (const [key, original] of Object.entries(part)) {
    const accepted = REPLACEMENTS.filter((value) => {
      Reflect.set(part, key, value);
      return isValid(JSON.stringify(step));
    });
    Reflect.set(part, key, original);
    yield [`${path}.${key}:`, ...accepted.map((value) => JSON.stringify(value) ?? "absent")].join(" ");
    yield* acceptedValues(step, original, `${path}.${key}`);
  }
}

function isValid(json: string): boolean {
  try {
    checkStep(JSON.parse(json));
    return true;
  } catch (error) {
    expect(["FRAME_MALFORMED", "FORMAT_UNKNOWN"]).toContain(asRingtideError(error).code);
    return false;
  }
}

it.each([MANIFEST, PRUNE])("a $kind step keeps its fields in order, and drops unknown ones", (step) => {
  expect(JSON.stringify(checkStep({ format: 1, unknown: 1, ...step }))).toBe(JSON.stringify(step));
});

it("accepts the same values in a step as release 0.5.0", async () => {
  const lines = [MANIFEST, PRUNE].flatMap((fields) => {
    const step = JSON.parse(JSON.stringify({ format: 1, ...fields })) as object;
    return Array.from(acceptedValues(step, step, fields.kind));
  });
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("manifest.golden.txt");
});

it("names the invalid field", () => {
  const groups = MANIFEST.groups.map((group) => ({ ...group, epoch: -1 }));
  expect(() => checkStep({ format: 1, ...MANIFEST, groups })).toThrow(/groups.*0.*epoch.* an integer from 0 to/);
});
