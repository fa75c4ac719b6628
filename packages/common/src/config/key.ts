/** A configuration key: its valid values and its description for the manual. `T` is the type of the parsed value. */
export interface Key<T> {
  /** The type as the manual shows it: `integer`, `list of paths`. */
  readonly type: string;
  /** Completes the sentence "expected …". */
  readonly allowed: string;
  readonly unit?: string;
  /** The default as it is written in a file. */
  readonly defaultText: string;
  /** The description in the manual and in the shipped file. */
  readonly help: string;
  /**
   * The key must be the same on every node. `form`: this is checked when a cluster forms. `always`: also when a node
   * joins.
   */
  readonly agree?: "form" | "always";
  /** If set, only the default is accepted, because the feature is not implemented yet. The text says why. */
  readonly later?: string;
  /** If set, the key has no effect in this version, and a non-default value causes a warning. The text says why. */
  readonly reserved?: string;
  /** Returns the parsed value, or undefined if the text is invalid. */
  parse(text: string): T | undefined;
}

/** The options that all key constructors accept. */
interface Common {
  readonly help: string;
  readonly unit?: string;
  readonly agree?: "form" | "always";
  readonly later?: string;
  readonly reserved?: string;
}

/** The range for a port that also uses the next port, for heartbeats. */
export const PORT_PAIR = { min: 1, max: 65534 } as const;
export const PORT = { min: 1, max: 65535 } as const;
/** The widest ranges for sizes and delays. */
export const ANY_SIZE = { min: 0, max: Number.MAX_SAFE_INTEGER } as const;
export const ANY_DELAY = { min: 1, max: 2 ** 31 - 1 } as const;

/** An integer in [min, max]. */
export function integer(
  initial: number,
  range: { readonly min: number; readonly max: number },
  common: Common,
): Key<number> {
  const { min, max } = range;
  const upTo = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  return {
    type: "integer",
    allowed: `an integer ${upTo}`,
    defaultText: String(initial),
    ...common,
    parse(text) {
      if (!/^-?\d{1,16}$/.test(text)) return undefined;
      const value = Number(text);
      return value >= min && value <= max ? value : undefined;
    },
  };
}

/** A size of at least `minBytes`, or 0 for a default that is derived when the configuration is loaded. */
export function derivedSize(minBytes: number, help: string): Key<number> {
  const key = integer(0, { min: minBytes, max: ANY_SIZE.max }, { unit: "bytes", help });
  return { ...key, allowed: `0, or ${key.allowed}`, parse: (given) => (given === "0" ? 0 : key.parse(given)) };
}

export function boolean(initial: boolean, common: Common): Key<boolean> {
  return {
    type: "boolean",
    allowed: "true or false",
    defaultText: String(initial),
    ...common,
    parse(text) {
      const lower = text.toLowerCase();
      return lower === "true" ? true : lower === "false" ? false : undefined;
    },
  };
}

export function choice<const C extends string>(initial: C, choices: readonly C[], common: Common): Key<C> {
  return {
    type: "choice",
    allowed: choices.length === 1 ? `only ${choices[0]}` : `one of ${choices.join(", ")}`,
    defaultText: initial,
    ...common,
    parse: (text) => choices.find((each) => each === text),
  };
}

/** Any text for which `accepts` returns true. */
export function text(
  initial: string,
  allowed: string,
  accepts: (text: string) => boolean,
  common: Common,
): Key<string> {
  return {
    type: "text",
    allowed,
    defaultText: initial,
    ...common,
    parse: (given) => (accepts(given) ? given : undefined),
  };
}

/** A comma-separated list with at least one item. `item` reads each item. */
export function list<T>(
  initial: string,
  allowed: string,
  item: (text: string) => T | undefined,
  common: Common,
): Key<readonly T[]> {
  return {
    type: "list",
    allowed,
    defaultText: initial,
    ...common,
    parse(given) {
      const items: T[] = [];
      for (const part of given.split(",")) {
        const value = item(part.trim());
        if (value === undefined) return undefined;
        items.push(value);
      }
      return items;
    },
  };
}

/** A key with a custom `parse` function. */
export function special<T>(
  initial: string,
  type: string,
  allowed: string,
  parse: (text: string) => T | undefined,
  common: Common,
): Key<T> {
  return { type, allowed, defaultText: initial, ...common, parse };
}
