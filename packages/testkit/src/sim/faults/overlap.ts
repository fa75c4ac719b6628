/** Undoes one fault. A second call does nothing. */
export type Undo = () => void;

/** Tracks overlapping faults of one kind on the same target. The latest fault applies, and each undoes only itself. */
export class Overlap<Thing, Value> {
  readonly #underWay = new Map<Thing, readonly { readonly value: Value }[]>();
  readonly #apply: (thing: Thing, value: Value | undefined) => void;

  /** `apply` receives the value that applies from now on, or undefined when no fault is left. */
  constructor(apply: (thing: Thing, value: Value | undefined) => void) {
    this.#apply = apply;
  }

  begin(thing: Thing, value: Value): Undo {
    const one = { value };
    this.#hold(thing, [...this.#of(thing), one]);
    return () => {
      const all = this.#of(thing);
      const others = all.filter((other) => other !== one);
      if (others.length < all.length) this.#hold(thing, others);
    };
  }

  #of(thing: Thing): readonly { readonly value: Value }[] {
    return this.#underWay.get(thing) ?? [];
  }

  #hold(thing: Thing, all: readonly { readonly value: Value }[]): void {
    this.#underWay.set(thing, all);
    this.#apply(thing, all.at(-1)?.value);
  }
}
