/** A violated invariant, with its name and what was observed. */
export class Violation extends Error {
  readonly invariant: string;
  readonly seen: string;

  constructor(invariant: string, seen: string) {
    super(`${invariant}: ${seen}`);
    this.name = "Violation";
    this.invariant = invariant;
    this.seen = seen;
  }
}
