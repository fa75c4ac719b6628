import { registerHooks } from "node:module";
import fc from "fast-check";
import { beforeAll, describe, expect, it, vi } from "vitest";
import * as usual from "../src/index.ts";
import { loops as usualLoops } from "../src/loops.ts";
import { anyBatch, batchBits } from "./arbitraries.ts";
import { gaussianWalk } from "./data.ts";

/** The same package on a machine that cannot run its WebAssembly. */
let plain: typeof usual;

const SOURCES = new URL("../src/", import.meta.url).href;
/** Node loads a module again if its URL has another query. The modules that other test files share stay as they are. */
const QUERY = "?without-webassembly";

beforeAll(async () => {
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      const resolved = next(specifier, context);
      return resolved.url.startsWith(SOURCES) ? { ...resolved, url: resolved.url + QUERY } : resolved;
    },
  });
  vi.stubGlobal("WebAssembly", undefined);
  try {
    plain = await import("../src/index.ts");
    const { loops } = await import("../src/loops.ts");
    const { PlainLoops } = await import("../src/plain-loops.ts");
    expect(loops).toBeInstanceOf(PlainLoops);
    expect(usualLoops).toHaveProperty("memory");
  } finally {
    vi.unstubAllGlobals();
    hooks.deregister();
  }
});

function expectSame(batch: usual.ColumnBatch): void {
  for (const version of [1, 2] as const) {
    const bytes = usual.encodeBlock(batch, version);
    expect(Buffer.compare(plain.encodeBlock(batch, version), bytes)).toBe(0);
    expect(batchBits(plain.openBlock(bytes).batch())).toEqual(batchBits(usual.openBlock(bytes).batch()));
  }
}

describe("without WebAssembly", () => {
  it("blocks of any values have the same bytes, and are read as the same values", () => {
    fc.assert(fc.property(anyBatch(40), expectSame));
  });

  it.each([0, 1, 2, 6, 12])("long walks with %i decimals, too", (decimals) => {
    const rows = 5000;
    const times = usual.timesFromNumbers(Array.from({ length: rows }, (_, i) => 1000 * i + (i % 7)));
    const values = gaussianWalk(decimals, rows, decimals);
    const outliers = values.map((value, i) => (i % 97 === 0 ? 1e6 / 7 : value));
    const columns = [values, outliers].flatMap((each) => [
      usual.columnFromValues(usual.DataType.DOUBLE, each),
      usual.columnFromValues(usual.DataType.FLOAT, each),
      usual.columnFromValues(
        usual.DataType.INT64,
        each.map((value) => Math.round(value * 10 ** Math.min(decimals, 10))),
      ),
      usual.columnFromValues(
        usual.DataType.INT32,
        each.map((value) => Math.round(value * 1000)),
      ),
    ]);
    const batch = { rows, times, columns };
    expectSame(batch);
    const bytes = usual.encodeBlock(batch);
    expect(plain.checkBlock(bytes).rows).toBe(rows);
  });
});
