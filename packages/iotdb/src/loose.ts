import type { LooseValue } from "@ringtide/engine";
import { parseInt64 } from "@ringtide/sql";

const INTEGER = /^[+-]?\d+$/;
const DECIMAL = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?$/;

/**
 * Parses a value that a client sent as text into a number or boolean, if it is one. The series has the last word: a
 * TEXT series stores the original text.
 */
export function looseValue(text: string): LooseValue | undefined {
  const word = text.toLowerCase();
  if (word === "true" || word === "false") return { kind: "boolean", value: word === "true", text };
  if (word === "nan") return { kind: "decimal", value: Number.NaN, text };
  const whole = INTEGER.test(text) ? parseInt64(text) : undefined;
  if (whole !== undefined) return { kind: "integer", value: whole, text };
  if (DECIMAL.test(text)) return { kind: "decimal", value: Number(text), text };
  return undefined;
}
