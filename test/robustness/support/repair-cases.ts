/** A repair scenario that leads a node to a failpoint. */
export interface RepairCase {
  /** `slow` is a partial repair that takes long enough to record its progress. */
  readonly repair: "partial" | "slow" | "full";
  /**
   * The node to kill:
   * - `mended`: the repaired node;
   * - `asked`: the repaired node, which also receives the repair request;
   * - `giver`: the node that supplies the data;
   * - `givers`: that node, and then the one that takes over from it.
   */
  readonly dies: "mended" | "asked" | "giver" | "givers";
  /** Runs one repair per hit of the failpoint, instead of only for the first hit. */
  readonly isAtEachPass?: boolean;
  /** Hits count only after the node has reached this other failpoint. */
  readonly behind?: string;
  /** The node dies at this failpoint first, and at the target during its restart. */
  readonly first?: string;
}

const REPAIRED = { repair: "partial", dies: "mended" } as const;
const GIVER = { repair: "partial", dies: "giver" } as const;
const FULL = { repair: "full", dies: "mended" } as const;
/** The first response after this failpoint is the one to the repair request. */
const ORDERED = "job.replace.after";

/** A failpoint is tested with every case whose pattern matches its name. */
const CASES: readonly (readonly [pattern: RegExp, how: RepairCase])[] = [
  [/^(job|install|repair(?!\.dir))\./, { ...REPAIRED, isAtEachPass: true }],
  [/^group\.dir\./, { ...REPAIRED, behind: "install.rename.after" }],
  [/^file\.unlink\./, { ...REPAIRED, behind: "install.link.after" }],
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
