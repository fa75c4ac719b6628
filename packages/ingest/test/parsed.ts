import { utf8Bytes } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import { NameCache } from "../src/lines/name-cache.ts";
import { LineParser, type LineRefusal, type ParserOptions } from "../src/lines/parser.ts";
import { PieceBuffer } from "../src/lines/piece.ts";
import { ParsedRows } from "../src/rows/parsed-rows.ts";

type Point = readonly [path: string, time: bigint, value: Value, line: number];

interface Parsed {
  readonly batch: ParsedRows;
  readonly points: readonly Point[];
  readonly refusals: readonly LineRefusal[];
}

interface Options extends Partial<ParserOptions> {
  readonly cache?: NameCache;
  readonly chunkBytes?: number;
}

/** Parses a body into the database `db` of a cluster that counts nanoseconds. The current time is 7. */
export function parsed(body: string | Uint8Array, options: Options = {}): Parsed {
  const bytes = typeof body === "string" ? utf8Bytes(body) : body;
  const { cache = new NameCache(), chunkBytes = bytes.length } = options;
  const refusals: LineRefusal[] = [];
  const refuse = (refusal: LineRefusal): number => refusals.push(refusal);
  const parser = new LineParser(cache, {
    database: "root.db",
    salt: 0,
    unit: "ns",
    precision: "ns",
    now: 7n,
    refuse,
    ...options,
  });
  const buffer = new PieceBuffer(chunkBytes);
  const batch = new ParsedRows();
  for (let at = 0; at < bytes.length; ) {
    at += buffer.fill(bytes.subarray(at));
    if (buffer.isFull) buffer.restart(parser.parse(batch, buffer.bytes));
  }
  parser.parseAll(batch, buffer.bytes);
  const points = batch.layouts.flatMap(({ measurements }, row) =>
    measurements.map((name, i): Point => {
      const value = batch.valueAt((batch.starts[row] as number) + i);
      return [`${batch.devices[row]}.${name}`, batch.timeOf(row), value, batch.origins[row] as number];
    }),
  );
  return { batch, points, refusals };
}
