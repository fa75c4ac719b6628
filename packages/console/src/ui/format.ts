/* Numbers and times as the pages show them. Sizes have the units and digits of nodetool. */

const SIZE_UNITS = ["KiB", "MiB", "GiB", "TiB", "PiB"];
const WHOLE = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

export function bytesText(bytes: number): string {
  if (bytes < 1024) return `${Math.round(bytes)} B`;
  const power = Math.min(SIZE_UNITS.length, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** power).toFixed(1)} ${SIZE_UNITS[power - 1]}`;
}

/** `1,200`. */
export function countText(count: number): string {
  return WHOLE.format(count);
}

/** `1 row`, `1,200 rows`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** `0.25`, `12.3K`. */
export function shortText(value: number): string {
  return SHORT.format(value);
}

/** `0.4 ms`, `2.5 s`, `12 min`, `3.5 h`, `4 days`. */
export function durationText(ms: number): string {
  const rounded = (value: number): number => Number(value.toFixed(value < 10 ? 1 : 0));
  if (ms < 999.5) return `${rounded(ms)} ms`;
  if (ms < 120_000) return `${rounded(ms / 1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${rounded(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** A duration in whole seconds or longer units, for an age that keeps growing. */
export function ageText(ms: number): string {
  return durationText(Math.max(1, Math.round(ms / 1000)) * 1000);
}

/** `14:03:09`, with the date in front unless it is today. */
export function clockText(ms: number, zone: string): string {
  // This locale writes dates and times as ISO 8601 does.
  const text = (at: number): string => new Date(at).toLocaleString("sv-SE", { timeZone: zone });
  const [date, time = ""] = text(ms).split(" ");
  return text(Date.now()).startsWith(`${date} `) ? time : `${date} ${time}`;
}

/** `node 2`, `nodes 2 and 3`. */
export function nodesText(nodes: readonly number[]): string {
  return `${nodes.length === 1 ? "node" : "nodes"} ${new Intl.ListFormat("en-US").format(nodes.map(String))}`;
}

/** Turns a message of the node into a sentence. */
export function sentence(text: string): string {
  // Names such as data(1,0), root.sg and max_series keep their case.
  const start = /^(?!nodetool\b|root\b|meta\b)[a-z]+[ ,:]/.test(text) ? text.charAt(0).toUpperCase() : text.charAt(0);
  return `${start}${text.slice(1)}${/[.?!]$/.test(text) ? "" : "."}`;
}

/** Shorter decimals were sent or typed like this, because a double keeps them. */
const MIN_NOISY_DIGITS = 15;
const SHOWN_DIGITS = 10;
const MIN_SHOWN_DECIMALS = 3;

/** Rounds the numbers in a text that use all digits of a double: `28.800000000000182` becomes `28.8`. */
export function roundedNumbers(text: string): string {
  return text.replaceAll(/\b(\d+)\.(\d+)(?:e[+-]\d+)?/g, (number, whole: string, fraction: string) => {
    if (`${whole}${fraction}`.replace(/^0+/, "").length < MIN_NOISY_DIGITS) return number;
    const digits = Math.max(SHOWN_DIGITS, whole.length + MIN_SHOWN_DECIMALS);
    const rounded = digits < MIN_NOISY_DIGITS ? Number(Number(number).toPrecision(digits)) : Number.NaN;
    return Number.isFinite(rounded) ? String(rounded) : number;
  });
}

const BY_LETTERS = new Intl.Collator("en");
const BY_NUMBERS = new Intl.Collator("en", { numeric: true });

/** Puts `pump2` before `pump10`. */
export function compareNames(a: string, b: string): number {
  return BY_NUMBERS.compare(a, b);
}

/** Sorts by name only if a name such as `pump10` precedes `pump2`, so that the order of a select list usually stays. */
export function inNaturalOrder<Item>(items: readonly Item[], nameOf: (item: Item) => string): readonly Item[] {
  const named = items.map((item) => ({ item, name: nameOf(item) }));
  const isMisordered = named.some(({ name }, at) => {
    const next = named[at + 1]?.name ?? name;
    return BY_LETTERS.compare(name, next) < 0 && compareNames(name, next) > 0;
  });
  return isMisordered ? named.sort((a, b) => compareNames(a.name, b.name)).map(({ item }) => item) : items;
}
