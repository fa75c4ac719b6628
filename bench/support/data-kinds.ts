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
};

export function kindNamed(name: string): DataKind {
  const kind = KINDS[name];
  if (kind === undefined) throw new Error(`unknown data kind '${name}'; known kinds: ${Object.keys(KINDS).join(", ")}`);
  return kind;
}
