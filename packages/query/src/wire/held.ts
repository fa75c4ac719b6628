import type { ByteReader, ByteWriter } from "@ringtide/common";
import { type Expression, mapSeries, seriesIn } from "@ringtide/sql";
import type { ClockSpec, HeldAggregation, RawMeters } from "../held-model.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";
import { readExpression, writeExpression } from "./predicate.ts";

const HOLDINGS = ["value", "step", "meter", "defect"] as const;

export function writeHeld(out: ByteWriter, { now, hasIntervals, cuts, clocks, where, inputs }: HeldAggregation): void {
  out.i64(now).u8(hasIntervals ? 1 : 0);
  writeList(out, cuts, (time) => out.i64(time));
  writeList(out, clocks, ({ zone, resolutionMs, ticksPerMs }) => out.text(zone).u32(resolutionMs).u32(ticksPerMs));
  writeOptional(out, where, (condition) => writeHeldExpression(out, condition));
  writeList(out, Array.from(inputs), ([item, argument]) => writeHeldExpression(out.u32(item), argument));
}

export function readHeld(input: ByteReader): HeldAggregation {
  return {
    now: input.i64(),
    hasIntervals: input.u8() === 1,
    cuts: readList(input, 8, () => input.i64()),
    clocks: readList(input, 12, () => readClock(input)),
    where: readOptional(input, () => readHeldExpression(input)),
    inputs: new Map(readList(input, 12, () => [input.u32(), readHeldExpression(input)] as const)),
  };
}

export function writeMeters(out: ByteWriter, { range, now, patterns }: RawMeters): void {
  writeList(out.i64(range.from).i64(range.to).i64(now), patterns, (pattern) => out.u32(pattern));
}

export function readMeters(input: ByteReader): RawMeters {
  return {
    range: { from: input.i64(), to: input.i64() },
    now: input.i64(),
    patterns: readList(input, 4, () => input.u32()),
  };
}

function readClock(input: ByteReader): ClockSpec {
  const clock = { zone: input.text(), resolutionMs: input.u32(), ticksPerMs: input.u32() };
  if (clock.resolutionMs === 0 || clock.ticksPerMs === 0) input.fail("a clock has the resolution 0");
  return clock;
}

function writeHeldExpression(out: ByteWriter, expression: Expression): void {
  const series = seriesIn(expression);
  writeList(out, series, ({ text }) => out.text(text));
  writeExpression(out, expression);
  for (const { holding } of series)
    writeOptional(out, holding, ({ kind, maxAge, rollover, maxRate }) => {
      writeChoice(out, HOLDINGS, kind);
      out.f64(maxAge).f64(rollover);
      if (kind === "meter") writeOptional(out, maxRate, (rate) => out.f64(rate));
    });
}

function readHeldExpression(input: ByteReader): Expression {
  const names = readList(input, 4, () => [input.text()]);
  return mapSeries(readExpression(input, names), (path) => {
    const holding = readOptional(input, () => ({
      kind: choiceFrom(input, HOLDINGS),
      maxAge: input.f64(),
      rollover: input.f64(),
    }));
    const limit = holding?.kind === "meter" ? readOptional(input, () => ({ maxRate: input.f64() })) : undefined;
    return holding === undefined ? path : { ...path, holding: { ...holding, ...limit } };
  });
}
