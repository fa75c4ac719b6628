import { readFileSync } from "node:fs";
import type { DataTypeName, Value } from "@ringtide/tsfile";

/** Returns uniform numbers in [0, 1). */
export type Random = () => number;

/** Describes the values of a generated column. */
export interface DataKind {
  readonly type: DataTypeName;
  /** Creates a generator that returns one value per call, or null for a missing value. */
  readonly maker: (random: Random) => () => Value | null;
  /** Maximum deviation of a timestamp from the whole second. */
  readonly jitterMs?: number;
}

/** A small seeded random generator (mulberry32), so that each run has the same data. */
export function seeded(seed: number): Random {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

/** Returns a standard normal sample (Box-Muller transform). */
export function gaussian(random: Random): number {
  return Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
}

function walk(random: Random, decimals: number): () => number {
  let at = 100 * random();
  const power = 10 ** decimals;
  return () => {
    at += gaussian(random);
    return Math.round(at * power) / power;
  };
}

/** A slow wave that uses all digits of a double. */
function sine(random: Random): () => number {
  let at = Math.floor(10_000 * random());
  return () => 20 + Math.sin(at++ / 1000);
}

/** Multiples of 1/3 that change every 50 rows on average. */
function thirds(random: Random): () => number {
  let at = 100;
  return () => {
    if (random() < 0.02) at += Math.round(10 * gaussian(random));
    return at / 3;
  };
}

function sparse(random: Random, next: () => number): () => number | null {
  return () => {
    const value = next();
    return random() < 0.1 ? value : null;
  };
}

function counter(random: Random, most: number): () => number {
  let at = 0;
  return () => {
    at += Math.floor(random() * most);
    return at;
  };
}

const WEATHER = new URL("../../node_modules/vega-datasets/data/seattle-weather-hourly-normals.csv", import.meta.url);

/** Hourly pressure, temperature or wind in Seattle. Each column starts at a random row. */
function weather(random: Random): () => number {
  const lines = readFileSync(WEATHER, "utf8").trim().split("\n").slice(1);
  const field = 1 + Math.floor(random() * 3);
  let at = Math.floor(random() * lines.length);
  return () => Number(lines[at++ % lines.length]?.split(",")[field]);
}

/** The readings of a 12-bit converter, which move by about 20 steps at a time. */
function readings(random: Random): () => number {
  let at = 4095 * random();
  return () => {
    at = Math.min(4095, Math.abs(at + 20 * gaussian(random)));
    return Math.round(at);
  };
}

function mapped<T>(next: () => number, convert: (value: number) => T): () => T {
  return () => convert(next());
}

/** Keeps a value for 100 rows on average. */
function held<T>(random: Random, next: () => T): () => T {
  let value = next();
  return () => {
    if (random() < 0.01) value = next();
    return value;
  };
}

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[Math.floor(random() * choices.length)] as T;
}

function logLine(random: Random): () => string {
  const below = (limit: number) => Math.floor(random() * limit);
  const messages = [
    () => `INFO GET /api/v1/${pick(random, ["orders", "users", "items"])}/${below(1e5)} 200 in ${below(900)} ms`,
    () => `INFO connection from 10.0.${below(8)}.${below(256)}:${32_768 + below(28_000)} accepted`,
    () => `WARN pump ${below(40)}: pressure ${(below(900) / 100).toFixed(2)} bar is above the limit`,
    () => `ERROR job ${below(2 ** 32).toString(16)} failed: timeout after ${below(30)} s`,
  ];
  return () => pick(random, messages)();
}

const CODES = [0, 200, 404, 503, 65_535, -1];
const WORDS = ["running", "stopped", "maintenance", "failed", "starting"];

export const KINDS: Readonly<Record<string, DataKind>> = {
  walk: { type: "DOUBLE", maker: (random) => walk(random, 2) },
  "walk-6-decimals": { type: "DOUBLE", maker: (random) => walk(random, 6) },
  "full-entropy": { type: "DOUBLE", maker: (random) => () => gaussian(random) },
  sine: { type: "DOUBLE", maker: sine },
  thirds: { type: "DOUBLE", maker: thirds },
  weather: { type: "DOUBLE", maker: weather },
  jittered: { type: "DOUBLE", maker: (random) => walk(random, 2), jitterMs: 5 },
  sparse: { type: "DOUBLE", maker: (random) => sparse(random, walk(random, 2)) },
  "float-walk": { type: "FLOAT", maker: (random) => walk(random, 1) },
  integers: { type: "INT32", maker: (random) => () => Math.floor(random() * 1000) },
  counter: { type: "INT32", maker: (random) => counter(random, 10) },
  "long-counter": {
    type: "INT64",
    maker: (random) => {
      const next = counter(random, 1000);
      return () => 10n ** 15n + BigInt(next());
    },
  },
  booleans: { type: "BOOLEAN", maker: (random) => () => random() < 0.5 },
  words: { type: "TEXT", maker: (random) => () => WORDS[Math.floor(random() * WORDS.length)] ?? "" },
  texts: { type: "TEXT", maker: (random) => () => `event ${Math.floor(random() * 1e9)}` },
  "floats-as-doubles": {
    type: "DOUBLE",
    maker: (random) => mapped(walk(random, 9), (value) => Math.fround(20 + value / 100)),
  },
  "noisy-floats": { type: "DOUBLE", maker: (random) => mapped(walk(random, 9), Math.fround) },
  scaled: { type: "DOUBLE", maker: (random) => mapped(readings(random), (n) => (n * 3.3) / 4095) },
  ratios: { type: "DOUBLE", maker: (random) => () => Math.floor(random() * 997) / 997 },
  pages: { type: "INT64", maker: (random) => mapped(readings(random), (n) => BigInt(4096 * (1e6 + n))) },
  codes: { type: "INT32", maker: (random) => () => pick(random, CODES) },
  "set-point": { type: "DOUBLE", maker: (random) => held(random, walk(random, 1)) },
  switch: { type: "BOOLEAN", maker: (random) => held(random, () => random() < 0.5) },
  "log-lines": { type: "TEXT", maker: logLine },
};

export function kindNamed(name: string): DataKind {
  const kind = KINDS[name];
  if (kind === undefined) throw new Error(`unknown data kind '${name}'; known kinds: ${Object.keys(KINDS).join(", ")}`);
  return kind;
}
