import { type Manifest, Repository, sizeOf, verify } from "@ringtide/backup";
import { asRingtideError, type Compression } from "@ringtide/common";
import { SAFE, SeededRandom } from "@ringtide/testkit";
import { amount, checksSpeed, isFull, SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

const ROUNDS = Number(process.env["ROUNDS"] ?? amount(2000, 100_000));
/** An accepted manifest is also verified and restored once in this many rounds. */
const RESTORED_EVERY = 40;
const MAX_GROWTH_MIB = 1024;
const ODD = [
  null,
  true,
  -1,
  0,
  1,
  0.5,
  2 ** 31,
  2 ** 32,
  2 ** 53,
  1e300,
  "",
  "state",
  "../../x",
  "9".repeat(19),
  [],
  [[]],
  {},
];
/** Compression would take most of the time. */
const NO_COMPRESSION: Compression = { compress: async (bytes) => bytes, decompress: async (bytes) => bytes };

/** Mutates one part of a value, descending into strings that contain JSON. */
function mutated(value: unknown, random: SeededRandom): unknown {
  if (typeof value === "string" && /^\{.*\}$/.test(value) && random.chance(0.8) && isJson(value))
    return JSON.stringify(mutated(JSON.parse(value), random));
  const keys = typeof value === "object" && value !== null ? Object.keys(value) : [];
  if (keys.length === 0 || random.chance(0.05)) return other(value, random);
  const key = random.pick(
    keys.flatMap((one) => (one === "groups" || one === "meta" ? Array(6).fill(one) : [one])),
  ) as string;
  const changed = mutated((value as Record<string, unknown>)[key], random);
  if (!Array.isArray(value)) return { ...(value as object), [key]: changed };
  return random.chance(0.1) ? [...value, value[Number(key)]] : value.with(Number(key), changed);
}

function isJson(text: string): boolean {
  try {
    return typeof JSON.parse(text) === "object";
  } catch {
    return false;
  }
}

function other(value: unknown, random: SeededRandom): unknown {
  if (random.chance(0.5)) return random.chance(0.1) ? undefined : ODD[random.below(ODD.length)];
  if (typeof value === "number") return value + random.pick([-1, 1, 1000]);
  if (typeof value !== "string") return Array.isArray(value) ? value.slice(1) : {};
  const at = random.below(value.length + 1);
  return `${value.slice(0, at)}${String.fromCharCode(random.below(128))}${value.slice(at + random.below(3))}`;
}

it(`${ROUNDS} mutated manifests with valid checksums are either rejected cleanly or usable (SEED=${SEED})`, async () => {
  const at = await backingUp();
  await at.sql("CREATE USER one 'secret'", "CREATE ROLE staff", "SET TTL TO root.a 1000");
  const { number: _, ...manifest } = (await at.backUp()).backup;
  const store = at.store.view(SAFE);
  const repository = await Repository.open({ ...at.site.optionsOf(at.process, store), compression: NO_COMPRESSION });
  const usual = await Repository.open(at.site.optionsOf(at.process, store));
  const node = at.site.newCluster(1).node(0);
  const random = new SeededRandom(SEED);
  const outcomes = new Map<string, number>();
  const count = (outcome: string) => outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  const beforeBytes = process.memoryUsage.rss();
  for (let round = 0; round < ROUNDS; round++) {
    let step: unknown = manifest;
    for (let changes = 1 + random.below(2); changes > 0; changes--) step = mutated(step, random);
    await store.remove("steps/0000000001");
    await repository.addStep(1, step as Manifest);
    const outcome = await repository.backup(1).then(
      (backup) => (backup !== undefined && sizeOf(backup) >= 0 ? "taken" : "no backup"),
      (error: unknown) =>
        asRingtideError(asRingtideError(error).cause).code === "INTERNAL" ? "INTERNAL" : asRingtideError(error).code,
    );
    count(outcome);
    const said = [outcome];
    if (outcome === "taken" && round % RESTORED_EVERY === 0) {
      node.machine.disk.clear();
      said.push(await refusal(verify(usual, { isDeep: true })), await refusal(at.restoreOn(node, { store })));
      count(`restore: ${said[2]?.split(":")[0]}`);
    }
    if (said.some((text) => text.startsWith("INTERNAL")))
      expect.fail(`round ${round}: ${said.join(", ")}: ${JSON.stringify(step)}`);
  }
  const grownMib = Math.round((process.memoryUsage.rss() - beforeBytes) / 2 ** 20);
  if (isFull)
    console.log(`${ROUNDS} manifests: ${JSON.stringify(Object.fromEntries(outcomes))}; memory grew by ${grownMib} MiB`);
  expect(Array.from(outcomes.keys())).toEqual(expect.arrayContaining(["taken", "BACKUP_DAMAGED", "FORMAT_UNKNOWN"]));
  if (checksSpeed) expect(grownMib).toBeLessThan(MAX_GROWTH_MIB);
});
