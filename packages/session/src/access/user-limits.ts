import { RingtideError } from "@ringtide/common";
import type { WrittenRow } from "@ringtide/engine";

/** The limits on one user's concurrent use of this node. 0 means unlimited. */
export interface PerUser {
  readonly sessions: number;
  readonly statements: number;
  readonly bytes: number;
}

interface Use {
  sessions: number;
  /** Statements and inserts in progress. */
  statements: number;
  /** Bytes of the inserts in progress. */
  bytes: number;
}

const KEYS: Readonly<Record<keyof PerUser, string>> = {
  sessions: "max_sessions_per_user",
  statements: "max_statements_per_user",
  bytes: "max_insert_bytes_per_user",
};

/** Prevents one user from monopolizing a node. */
export class UserLimits {
  readonly #limits: PerUser;
  readonly #uses = new Map<string, Use>();

  constructor(limits: PerUser) {
    this.#limits = limits;
  }

  /** False if no per-call limit is set. */
  get limitsCalls(): boolean {
    return this.#limits.statements > 0 || this.#limits.bytes > 0;
  }

  openSession(user: string): void {
    this.#take(user, { sessions: 1, statements: 0, bytes: 0 });
  }

  closeSession(user: string): void {
    this.#give(user, { sessions: 1, statements: 0, bytes: 0 });
  }

  /** Counts a statement or insert, and returns the function that releases it. Throws OVERLOADED above a limit. */
  begin(user: string, bytes: number): () => void {
    if (!this.limitsCalls) return () => undefined;
    const amount = { sessions: 0, statements: 1, bytes };
    this.#take(user, amount);
    let isOver = false;
    return () => {
      if (!isOver) this.#give(user, amount);
      isOver = true;
    };
  }

  #take(user: string, amount: Use): void {
    const use = this.#uses.get(user) ?? { sessions: 0, statements: 0, bytes: 0 };
    for (const what of ["sessions", "statements", "bytes"] as const) {
      const limit = this.#limits[what];
      // A single insert may exceed the limit if it is the only one.
      const isTooMuch = amount[what] > 0 && use[what] > 0 && use[what] + amount[what] > limit;
      if (limit > 0 && isTooMuch)
        throw new RingtideError(
          "OVERLOADED",
          `user ${user} has ${use[what]} ${what} in progress on this node, and ${KEYS[what]} is ${limit}`,
        );
    }
    use.sessions += amount.sessions;
    use.statements += amount.statements;
    use.bytes += amount.bytes;
    this.#uses.set(user, use);
  }

  #give(user: string, amount: Use): void {
    const use = this.#uses.get(user);
    if (use === undefined) return;
    use.sessions -= amount.sessions;
    use.statements -= amount.statements;
    use.bytes -= amount.bytes;
    if (use.sessions === 0 && use.statements === 0) this.#uses.delete(user);
  }
}

/** The unencoded size of a number. */
const NUMBER_BYTES = 8;

/** Estimates the size of an insert of single rows. */
export function bytesOfRows(rows: readonly WrittenRow[]): number {
  let bytes = 0;
  for (const { values } of rows)
    for (const value of values)
      bytes += value.kind === "text" || value.kind === "blob" ? value.value.length : NUMBER_BYTES;
  return bytes;
}
