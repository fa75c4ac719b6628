import type { ByteReader, ByteWriter } from "@ringtide/common";
import type { Literal } from "@ringtide/sql";
import { choiceFrom, writeChoice } from "./lists.ts";

const LITERALS = ["boolean", "integer", "decimal", "text", "null", "blob", "timeText"] as const;

export function writeLiteral(out: ByteWriter, literal: Literal): void {
  if (literal.kind === "text" && literal.ticks !== undefined) {
    writeChoice(out, LITERALS, "timeText");
    out.text(literal.value).i64(literal.ticks);
    return;
  }
  writeChoice(out, LITERALS, literal.kind);
  if (literal.kind === "boolean") out.u8(literal.value ? 1 : 0);
  else if (literal.kind === "integer") out.i64(literal.value);
  else if (literal.kind === "decimal") out.f64(literal.value);
  else if (literal.kind === "text" || literal.kind === "blob") out.text(literal.value);
}

export function readLiteral(input: ByteReader): Literal {
  const kind = choiceFrom(input, LITERALS);
  switch (kind) {
    case "boolean":
      return { kind, value: input.u8() === 1 };
    case "integer":
      return { kind, value: input.i64() };
    case "decimal":
      return { kind, value: input.f64() };
    case "text":
    case "blob":
      return { kind, value: input.text() };
    case "timeText":
      return { kind: "text", value: input.text(), ticks: input.i64() };
    case "null":
      return { kind };
  }
}
