import { CATALOGUE, type Occasion } from "@ringtide/testkit";
import { isFull } from "@ringtide/testkit/testing";
import { afterAll, describe, expect, it } from "vitest";
import { type Kill, killDuringFormation, killUnderLoad, type RunResult, type Target } from "./support/kills.ts";
import { killInRepairs } from "./support/repair-kills.ts";
import { killInSnapshots } from "./support/snapshot-kills.ts";

/** The full catalog takes several minutes. Other runs use the pattern in FAILPOINTS, or else a fixed selection. */
const pattern = process.env["FAILPOINTS"];
const isLong = isFull || pattern !== undefined;
const FULL_MS = 30 * 60_000;
const SHORT_MS = 180_000;
const NODES = 3;
/** Few enough to tell which crash caused a failure. */
const TARGETS_PER_LOAD = 10;

/** One failpoint for each kind of step. */
const SELECTION = {
  formation: [
    "identity.replace.written formation",
    "log.segment.write.partial formation",
    "kv.identity.write.after formation",
  ],
  load: [
    "log.segment.write.partial load",
    "log.segment.sync.before load",
    "log.segment.sync.before start",
    "log.cuts.replace.written load",
    "file.rename.after load",
    "kv.checkpoint.write.after load",
    "send.append.after load",
    "answer.insert.before load",
  ],
  snapshot: ["kv.install.write.after snapshot"],
  repair: ["install.link.after repair"],
} as const satisfies Record<string, readonly string[]>;
/** The failpoints under load that a short run covers. TESTS=full adds the others, snapshots and repairs. */
const SHORT: readonly string[] = [
  "log.segment.write.partial load",
  "log.segment.sync.before start",
  "file.rename.after load",
  "answer.insert.before load",
];

/**
 * How often each step occurs during formation. The identity file is written four times: for the UUID, for the secret, for
 * the record, and after the log and the store are created.
 */
const FORMATION_HITS: Readonly<Record<string, number>> = { "identity.replace": 4, "group.dir.make": 3 };

const results: RunResult[] = [];
const kills = (): Kill[] => results.flatMap((result) => [...result.kills]);

function targetsOf(...occasions: readonly Occasion[]): Target[] {
  return CATALOGUE.flatMap(({ name, occasions: own }) =>
    occasions.filter((occasion) => own.includes(occasion)).map((occasion) => ({ name, occasion, hit: 1 })),
  );
}

function chosen(targets: readonly Target[], selection: readonly string[]): Target[] {
  if (isFull) return [...targets];
  if (pattern !== undefined) return targets.filter(({ name }) => new RegExp(pattern).test(name));
  return targets.filter(({ name, occasion, hit }) => hit === 1 && selection.includes(`${name} ${occasion}`));
}

function formationTargets(): Target[] {
  const all = targetsOf("formation").flatMap((target) => {
    const step = target.name.slice(0, target.name.lastIndexOf("."));
    return Array.from({ length: FORMATION_HITS[step] ?? 1 }, (_, i) => ({ ...target, hit: i + 1 }));
  });
  return chosen(all, SELECTION.formation);
}

function loadTargets(): Target[] {
  return chosen(targetsOf("load", "start", "election", "balance", "torn"), isLong ? SELECTION.load : SHORT);
}

function snapshotTargets(): Target[] {
  return chosen(targetsOf("snapshot"), SELECTION.snapshot);
}

function chunks<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
}

/** Starts a new cluster for each batch of targets. */
async function killAtAll(
  all: readonly Target[],
  run: (targets: readonly Target[]) => Promise<RunResult>,
): Promise<void> {
  for (const targets of chunks(all, TARGETS_PER_LOAD)) {
    const result = await run(targets);
    results.push(result);
    expect.soft(result.missed, "failpoints that no node reached").toEqual([]);
  }
}

afterAll(() => {
  const hits = new Map<string, number>();
  for (const result of results) for (const [name, count] of result.hits) hits.set(name, (hits.get(name) ?? 0) + count);
  const rows = CATALOGUE.filter(({ name }) => kills().some((kill) => kill.name === name)).map(({ name, occasions }) => {
    const ended = kills().filter((kill) => kill.name === name);
    const where = occasions.map((on) => `${on} ${ended.filter((kill) => kill.occasion === on).length}`).join(", ");
    return `${name.padEnd(34)} ${String(hits.get(name) ?? 0).padStart(8)} passes   killed: ${where}`;
  });
  const acknowledged = results.reduce((sum, result) => sum + result.acknowledgedRows, 0);
  console.log([...rows, `${kills().length} kills, ${acknowledged} acknowledged rows, none lost`].join("\n"));
});

describe("a node that is killed between two durable steps and restarted", () => {
  it(
    "still forms the cluster",
    async () => {
      let left = formationTargets();
      for (let attempt = 0; attempt < NODES && left.length > 0; attempt++) {
        const missed: Target[] = [];
        for (const targets of chunks(left, NODES)) {
          // Whether a node reaches a step may depend on its position in the seed list, so each attempt assigns the
          // target to a different node.
          const turned = Array.from({ length: NODES }, (_, i) => targets[(i + attempt) % NODES]);
          const result = await killDuringFormation(turned);
          results.push(result);
          missed.push(...result.missed);
        }
        left = missed;
      }
      expect(left, "failpoints that no node reached").toEqual([]);
    },
    isFull ? FULL_MS : SHORT_MS,
  );

  it(
    "loses no acknowledged row and ends with the same files as the others",
    async () => {
      await killAtAll(loadTargets(), killUnderLoad);
    },
    isFull ? FULL_MS : SHORT_MS,
  );

  it.runIf(isLong)(
    "catches up from a snapshot whose sender or receiver was killed",
    async () => {
      await killAtAll(snapshotTargets(), killInSnapshots);
    },
    isFull || pattern !== undefined ? FULL_MS : SHORT_MS,
  );

  it.runIf(isLong)(
    "ends a repair without a new request, whichever side was killed",
    async () => {
      await killAtAll(chosen(targetsOf("repair"), SELECTION.repair), killInRepairs);
    },
    isFull || pattern !== undefined ? FULL_MS : SHORT_MS,
  );

  it("came by no place that the catalogue lacks", () => {
    const known = new Set(CATALOGUE.map(({ name }) => name));
    const unknown = new Set(results.flatMap(({ hits }) => [...hits.keys()]).filter((name) => !known.has(name)));
    expect([...unknown].sort(), "places that the catalogue lacks").toEqual([]);
  });
});
