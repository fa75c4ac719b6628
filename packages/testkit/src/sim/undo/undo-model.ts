import { Violation } from "../checks/violation.ts";

/** Values by `SERIES TIME`. */
export type Points = ReadonlyMap<string, number>;
/** The values that each point may have. Undefined stands for no value. */
export type Expected = ReadonlyMap<string, ReadonlySet<number | undefined>>;

/** A statement, timed by the model's logical clock. */
export interface Operation {
  readonly start: number;
  /** Infinity while the statement may still take effect. */
  end: number;
  isAcknowledged: boolean;
}

interface Write extends Operation {
  readonly value: number;
}

export interface Deletion extends Operation {
  /** Undefined unless the cluster has said that the deletion can be undone. */
  number: number | undefined;
  /** UNDO cannot respect a deletion that the meta group failed to list. */
  mayBeUnlisted: boolean;
  /** True once an UNDO has named it, with any outcome. */
  isNamed: boolean;
  /** True once SHOW DELETIONS has reported it as undone. */
  isUndone: boolean;
}

interface History {
  readonly writes: Write[];
  readonly deletions: Deletion[];
  /** The deletions that can explain why the point has no value. */
  suspects: readonly Deletion[];
}

/**
 * States what UNDO DELETION guarantees, without a trash or an order of restoring: a point has its last written value or
 * none. It has none after a deletion that no UNDO has named, and it has the value once all its deletions are undone.
 */
export class UndoModel {
  readonly #histories: ReadonlyMap<string, History>;
  #now = 0;

  constructor(keys: readonly string[]) {
    this.#histories = new Map(keys.map((key) => [key, { writes: [], deletions: [], suspects: [] }]));
  }

  #of(key: string): History {
    return this.#histories.get(key) as History;
  }

  #begin(): Operation {
    return { start: ++this.#now, end: Number.POSITIVE_INFINITY, isAcknowledged: false };
  }

  beginWrite(key: string, value: number): Operation {
    const write = { ...this.#begin(), value };
    this.#of(key).writes.push(write);
    return write;
  }

  beginDeletion(keys: readonly string[]): Deletion {
    const deletion = { ...this.#begin(), number: undefined, mayBeUnlisted: true, isNamed: false, isUndone: false };
    for (const history of keys.map((key) => this.#of(key))) {
      history.deletions.push(deletion);
      history.suspects = [...history.suspects, deletion];
    }
    return deletion;
  }

  /** Do not call it if the outcome is unknown. */
  end(operation: Operation, isAcknowledged: boolean): void {
    operation.end = ++this.#now;
    operation.isAcknowledged = isAcknowledged;
  }

  /** Records an UNDO that has succeeded. */
  undone(named: readonly Deletion[]): void {
    for (const history of this.#histories.values())
      if (effectiveSuspects(history).every((deletion) => named.includes(deletion))) history.suspects = [];
  }

  expected(keys: Iterable<string> = this.#histories.keys()): Expected {
    return new Map(Array.from(keys, (key) => [key, allowedValues(this.#of(key))]));
  }

  /** Checks a read during which the client has run no other statement. */
  check(found: Points): void {
    requirePoints("points are as if the undone deletions had never run", found, this.expected());
    for (const history of found.keys().map((key) => this.#of(key)))
      history.suspects = history.suspects.filter(({ end }) => end > this.#now);
  }
}

function follows(later: Operation, earlier: Operation): boolean {
  return later.isAcknowledged && later.start > earlier.end;
}

function effectiveSuspects({ writes, suspects }: History): readonly Deletion[] {
  return suspects.filter((deletion) => !deletion.isUndone && !writes.some((write) => follows(write, deletion)));
}

function allowedValues(history: History): ReadonlySet<number | undefined> {
  const { writes, deletions } = history;
  const unlisted = deletions.filter(({ mayBeUnlisted }) => mayBeUnlisted);
  const lasting = [
    ...writes.filter((write) => unlisted.every((deletion) => follows(write, deletion))),
    ...deletions.filter(({ isNamed, mayBeUnlisted }) => !isNamed && !mayBeUnlisted),
  ];
  const values = writes.filter((write) => !lasting.some((other) => follows(other, write))).map(({ value }) => value);
  const mustExist = writes.some(({ isAcknowledged }) => isAcknowledged) && effectiveSuspects(history).length === 0;
  return new Set(mustExist ? values : [...values, undefined]);
}

export function requirePoints(invariant: string, found: Points, expected: Expected): void {
  for (const key of new Set([...found.keys(), ...expected.keys()])) {
    const allowed = expected.get(key) ?? new Set([undefined]);
    if (allowed.has(found.get(key))) continue;
    const texts = Array.from(allowed, (value) => value ?? "no value");
    throw new Violation(invariant, `${key} has ${found.get(key) ?? "no value"}, expected ${texts.join(" or ")}`);
  }
}
