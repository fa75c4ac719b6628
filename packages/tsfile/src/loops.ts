import { MODULE } from "./generated/loops.ts";
import { type Areas, FRAME_HEADER_BYTES, FRAME_VALUES, type Loops, PlainLoops } from "./plain-loops.ts";
import { MAX_BLOCK_ROWS } from "./types.ts";

/*
 * Loads the numeric loops in which encoding and validation spend most of their time. They are WebAssembly, because
 * JavaScript has no SIMD instructions. Their source is `assembly/loops.ts`.
 */

/** Where an area of the module's memory begins, in bytes. */
interface Area {
  readonly value: number;
}

/** What `assembly/loops.ts` exports. */
interface Compiled extends Loops {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly NUMBERS: Area;
  readonly DOUBLES: Area;
  readonly LONGS: Area;
  readonly PACKED: Area;
  readonly POSITIONS: Area;
  readonly HISTOGRAM: Area;
  readonly RANGE: Area;
  readonly SUMMARY: Area;
}

/** The part of the standard interface that is used here. TypeScript declares it only for browsers. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: unknown };
};

/** A value takes at most 4 bytes, and its patch 6. The loops may read 8 bytes after the last frame. */
const PACKED_BYTES = (MAX_BLOCK_ROWS / FRAME_VALUES) * (FRAME_HEADER_BYTES + 10 * FRAME_VALUES) + 8;
const WIDTHS = 33;

interface LoopsWithAreas {
  readonly loops: Loops;
  readonly areas: Areas;
}

function compiledLoops(): LoopsWithAreas {
  const bytes = Uint8Array.from(atob(MODULE), (character) => character.charCodeAt(0));
  const compiled = new WebAssembly.Instance(new WebAssembly.Module(bytes)).exports as Compiled;
  const { buffer } = compiled.memory;
  const areas = {
    numbers: new Int32Array(buffer, compiled.NUMBERS.value, MAX_BLOCK_ROWS),
    doubles: new Float64Array(buffer, compiled.DOUBLES.value, MAX_BLOCK_ROWS),
    longs: new Int32Array(buffer, compiled.LONGS.value, 2 * MAX_BLOCK_ROWS),
    packed: new Uint8Array(buffer, compiled.PACKED.value, PACKED_BYTES),
    positions: new Uint16Array(buffer, compiled.POSITIONS.value, MAX_BLOCK_ROWS),
    histogram: new Int32Array(buffer, compiled.HISTOGRAM.value, WIDTHS),
    range: new Int32Array(buffer, compiled.RANGE.value, 2),
    summary: new Float64Array(buffer, compiled.SUMMARY.value, 3),
  };
  return { loops: compiled, areas };
}

function plainLoops(): LoopsWithAreas {
  const areas = {
    numbers: new Int32Array(MAX_BLOCK_ROWS),
    doubles: new Float64Array(MAX_BLOCK_ROWS),
    longs: new Int32Array(2 * MAX_BLOCK_ROWS),
    packed: new Uint8Array(PACKED_BYTES),
    positions: new Uint16Array(MAX_BLOCK_ROWS),
    histogram: new Int32Array(WIDTHS),
    range: new Int32Array(2),
    summary: new Float64Array(3),
  };
  return { loops: new PlainLoops(areas), areas };
}

/**
 * Falls back to the slower JavaScript loops where WebAssembly fails: on CPUs without SSE4.1, as in some virtual
 * machines, and where the address space is limited.
 */
function bestLoops(): LoopsWithAreas {
  try {
    return compiledLoops();
  } catch {
    return plainLoops();
  }
}

const best = bestLoops();
export const { loops } = best;
// Everything here is synchronous, so one set of areas serves all blocks.
export const { numbers, doubles, longs, packed, positions, histogram, range, summary } = best.areas;
