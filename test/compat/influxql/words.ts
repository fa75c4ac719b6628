import type { SeededRandom } from "@ringtide/testkit/testing";

/** Choices and spellings that all generators share. */

/** Runs one of the makers, with a probability in proportion to its weight. */
export function weighted<T>(random: SeededRandom, ...choices: (readonly [weight: number, make: () => T])[]): T {
  let rest = random.unit() * choices.reduce((sum, [weight]) => sum + weight, 0);
  for (const [weight, make] of choices) {
    rest -= weight;
    if (rest < 0) return make();
  }
  throw new Error("no choice has a weight");
}

/** Returns up to `count` different items. */
export function some<T>(random: SeededRandom, items: readonly T[], count: number): T[] {
  return [...new Set(Array.from({ length: items.length === 0 ? 0 : count }, () => random.pick(items)))];
}

const KEYWORDS = new Set(["select", "from", "on", "distinct"]);

export function identifier(random: SeededRandom, name: string): string {
  return /^[a-z_]\w*$/i.test(name) && !KEYWORDS.has(name) && random.chance(0.5) ? name : `"${name}"`;
}

export const quoted = (value: string): string => `'${value.replaceAll("'", "\\'")}'`;

const escaped = (value: string): string => value.replace(/[.*+?^$()|/\\]/g, "\\$&");

/** Returns a pattern that matches some of the values. Most are what Grafana makes of a variable. */
export function patternFor(random: SeededRandom, values: readonly string[]): string {
  const value = random.pick(values);
  return weighted(
    random,
    [4, () => `/^${escaped(value)}$/`],
    [4, () => `/^(${some(random, values, 3).map(escaped).join("|")})$/`],
    [2, () => `/${escaped(value.slice(0, 2))}/`],
    [1, () => `/(?i)${escaped(value.toUpperCase())}/`],
    [2, () => random.pick(["/.*/", "/./", "/^$/", "/\\d$/", "/^[a-h]/", `/^(${escaped(value)}|)$/`])],
  );
}
