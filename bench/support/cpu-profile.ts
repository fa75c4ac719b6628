import { printTable, round } from "./figures.ts";

const FUNCTIONS = 15;

/** A CPU profile as V8 writes it. Times are microseconds of the monotonic clock. */
export interface CpuProfile {
  readonly startTime: number;
  readonly nodes: readonly {
    readonly id: number;
    readonly callFrame: { readonly functionName: string; readonly url: string; readonly lineNumber: number };
    readonly children?: readonly number[];
  }[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

/** Reads the clock that profiles use. */
export const nowMicros = (): number => Number(process.hrtime.bigint() / 1000n);

/** CPU time in µs, broken down in two ways. */
export interface Spent {
  /** By package (ours or from npm), "Node.js", or V8's "(idle)", "(program)" and "(garbage collector)". */
  readonly byPart: Map<string, number>;
  /** Self time by function. Built-in functions have no file and line in their key. */
  readonly byFunction: Map<string, number>;
}

/**
 * Adds a profile's samples in [fromMicros, toMicros) of the monotonic clock to `spent`. Time in built-in functions is
 * attributed to the calling package.
 */
export function addProfile(spent: Spent, profile: CpuProfile, fromMicros: number, toMicros: number): void {
  const places = placesOf(profile);
  let atMicros = profile.startTime;
  for (const [i, id] of profile.samples.entries()) {
    const deltaMicros = profile.timeDeltas[i] ?? 0;
    atMicros += deltaMicros;
    const place = places.get(id);
    if (place === undefined || atMicros < fromMicros || atMicros >= toMicros) continue;
    spent.byPart.set(place.part, (spent.byPart.get(place.part) ?? 0) + deltaMicros);
    spent.byFunction.set(place.name, (spent.byFunction.get(place.name) ?? 0) + deltaMicros);
  }
}

/** Prints and returns the percentages of the packages, and of the most expensive functions. */
export function printShares(spent: Spent): Record<"parts" | "functions", Record<string, number>> {
  const parts = sharesOf(spent.byPart).filter(([, share]) => share >= 0.5);
  const functions = sharesOf(spent.byFunction).slice(0, FUNCTIONS);
  printTable(
    [...parts, ["", 0] as const, ...functions].map(([name, share]) => [
      name,
      name === "" ? "" : `${share.toFixed(1)}%`,
    ]),
  );
  return { parts: Object.fromEntries(parts), functions: Object.fromEntries(functions) };
}

/** Returns each entry's percentage of the non-idle time, largest first. */
function sharesOf(spent: ReadonlyMap<string, number>): (readonly [string, number])[] {
  const busy = [...spent].filter(([name]) => name !== "(idle)");
  const total = busy.reduce((sum, [, micros]) => sum + micros, 0);
  return busy.map(([name, micros]) => [name, round((100 * micros) / total)] as const).sort(([, a], [, b]) => b - a);
}

interface Place {
  readonly part: string;
  readonly name: string;
}

function placesOf({ nodes }: CpuProfile): Map<number, Place> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const places = new Map<number, Place>();
  const walk = (id: number, caller: string | undefined): void => {
    const node = byId.get(id);
    if (node === undefined) return;
    const { functionName, url, lineNumber } = node.callFrame;
    const part = partOf(url) ?? caller;
    const file = url.split("/").slice(-1)[0] ?? "";
    places.set(id, {
      part: part ?? functionName,
      name: file === "" ? functionName : `${functionName || "(anonymous)"} ${file}:${lineNumber + 1}`,
    });
    for (const child of node.children ?? []) walk(child, part);
  };
  const [root] = nodes;
  if (root !== undefined) walk(root.id, undefined);
  return places;
}

function partOf(url: string): string | undefined {
  const npm = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1];
  if (npm !== undefined) return npm;
  return /\/packages\/([^/]+)\//.exec(url)?.[1] ?? (url.startsWith("node:") ? "Node.js" : undefined);
}
