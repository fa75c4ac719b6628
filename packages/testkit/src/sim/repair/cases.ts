/** `wrong`: applied an entry differently. `behind`: needs a snapshot. `down`: was intact when it stopped. */
const CONDITIONS = ["intact", "damaged", "wrong", "behind", "down"] as const;
export type Condition = (typeof CONDITIONS)[number];

/**
 * - `separate`: each damaged replica has lost another old file, which all others have.
 * - `newest`: they have lost the newest file. A wrong replica has another version of it, and one that is behind none.
 * - `compacted`: they have lost the same old file, which the others then compact.
 */
const DAMAGES = ["separate", "newest", "compacted"] as const;

/**
 * - `returns`: the node is back before an operator acts.
 * - `dead`: the other two must recover without it. It then returns far behind.
 * - `replaced`: a new node takes its place.
 * - `returns briefly`: it is back long enough to be compared, and then dead.
 */
const OUTAGES = ["returns", "dead", "replaced", "returns briefly"] as const;

/** `alike`: wrong replicas agree with each other. `stored`: a record changed on disk, which state digests miss. */
type Wrongness = "alike" | "unlike" | "stored";

/** The faults of a group's three replicas. */
export interface RepairCase {
  /** The first replica is the preferred leader. */
  readonly conditions: readonly Condition[];
  readonly damage: (typeof DAMAGES)[number] | undefined;
  readonly wrongness: Wrongness | undefined;
  readonly outage: (typeof OUTAGES)[number] | undefined;
}

function countOf({ conditions }: Pick<RepairCase, "conditions">, condition: Condition): number {
  return conditions.filter((one) => one === condition).length;
}

function variantsOf(conditions: readonly Condition[]): readonly RepairCase[] {
  const count = (condition: Condition): number => countOf({ conditions }, condition);
  // A majority has every committed entry.
  if (count("behind") > 1) return [];
  const damages = count("damaged") > 0 ? DAMAGES : [undefined];
  const wrongnesses: (Wrongness | undefined)[] = [count("wrong") > 0 ? "unlike" : undefined];
  if (count("wrong") === 2) wrongnesses.push("alike");
  if (count("wrong") === 1 && count("intact") === 2) wrongnesses.push("stored");
  const isDistinct = (outage: RepairCase["outage"]): boolean => outage !== "returns briefly" || count("wrong") > 0;
  // The permanent loss of a majority is a case for force-quorum.
  const outages = count("down") === 1 ? OUTAGES.filter(isDistinct) : [count("down") > 1 ? OUTAGES[0] : undefined];
  return damages.flatMap((damage) =>
    wrongnesses.flatMap((wrongness) => outages.map((outage) => ({ conditions, damage, wrongness, outage }))),
  );
}

/** All cases. The two followers are interchangeable. */
const CASES: readonly RepairCase[] = CONDITIONS.flatMap((leader) =>
  CONDITIONS.flatMap((second, i) => CONDITIONS.slice(i).flatMap((third) => variantsOf([leader, second, third]))),
);

/** After which steps of a repair a node crashes. */
const CRASH_PLANS = ["every step", "no step", "random steps"] as const;
export type CrashPlan = (typeof CRASH_PLANS)[number];

/** Any run of this many consecutive seeds covers every case with every crash plan. */
export const SEEDS_FOR_ALL_CASES = CASES.length * CRASH_PLANS.length;

/** A prime above the number of cases. It permutes them, so that a few consecutive seeds are not all similar. */
const STRIDE = 1009;

export function caseOf(seed: number): { readonly faults: RepairCase; readonly crashPlan: CrashPlan } {
  return {
    faults: CASES[(seed * STRIDE) % CASES.length] as RepairCase,
    crashPlan: CRASH_PLANS[Math.floor((seed - 1) / CASES.length) % CRASH_PLANS.length] as CrashPlan,
  };
}

/** Whether some rows may have no intact copy on a correct replica that runs or returns. */
export function mayLoseRows(faults: RepairCase): boolean {
  const { damage = "separate", outage } = faults;
  return damage !== "separate" && countOf(faults, "intact") === 0 && outage !== "returns";
}

/** Whether the nodes have all they need to recover without an operator's decision. */
export function mustHealItself(faults: RepairCase): boolean {
  if (mayLoseRows(faults)) return false;
  if (countOf(faults, "wrong") === 0) return true;
  const returning = faults.outage === "returns" ? countOf(faults, "down") : 0;
  return countOf(faults, "intact") + countOf(faults, "damaged") + returning >= 2;
}
