/** One way in which a repair leads a node to a failpoint. */
export interface RepairCase {
  /** `slow`: a partial one that takes long enough to note its progress. */
  readonly repair: "partial" | "slow" | "full";
  /** `asked`: the node that is mended, when it also takes the order. `givers`: the second dies when it stands in. */
  readonly dies: "mended" | "asked" | "giver" | "givers";
  /** One repair for each pass of the failpoint, not only for the first. */
  readonly isAtEachPass?: boolean;
  /** Passes count only after this failpoint was passed. */
  readonly behind?: string;
  /** The node dies here first, and at the failpoint while it starts again. */
  readonly first?: string;
}

const REPAIRED = { repair: "partial", dies: "mended" } as const;
const GIVER = { repair: "partial", dies: "giver" } as const;
const FULL = { repair: "full", dies: "mended" } as const;
/** The next answer is the one to the order. */
const ORDERED = "job.replace.after";

/** Every row that fits the name of a failpoint counts. */
const CASES: readonly (readonly [pattern: RegExp, how: RepairCase])[] = [
  [/^(job|install|repair(?!\.dir))\./, { ...REPAIRED, isAtEachPass: true }],
  [/^group\.dir\./, { ...REPAIRED, behind: "install.rename.after" }],
  [/^repair\.dir\./, { ...REPAIRED, first: "repair.write.partial" }],
  [/^job\.replace\.after/, { ...REPAIRED, repair: "slow", isAtEachPass: true }],
  [/^job\./, { ...REPAIRED, dies: "asked" }],
  [/^answer\./, GIVER],
  [/^answer\.(blockDigests|filePart)\.(before|partial)/, { ...GIVER, dies: "givers" }],
  [/^answer\.job\./, { ...GIVER, behind: ORDERED }],
  [/^answer\.job\./, { ...REPAIRED, behind: ORDERED }],
  [/^job\./, { ...FULL, isAtEachPass: true }],
  // The other steps of a full repair are those of any snapshot.
  [/^(incoming|kv\.install)\.|^install\.(link|rename)\.after/, FULL],
  [/^answer\.filePart\./, { ...FULL, dies: "giver" }],
];

export function casesOf(name: string): RepairCase[] {
  const cases = CASES.filter(([pattern]) => pattern.test(name)).map(([, how]) => how);
  if (cases.length === 0) throw new Error(`no repair leads to ${name}`);
  return cases;
}
