/* Parses the JSON commands that programs send to the client port. */

import { RingtideError } from "@ringtide/common";
import { parseWith } from "@ringtide/common/schema";
import * as v from "valibot";

export type JsonObject = Readonly<Record<string, unknown>>;

/** Identifies a command. Its fields are validated later, after the caller's privileges have been checked. */
export function readCommand<Name extends string>(
  json: string,
  names: readonly Name[],
  kind: string,
): { readonly name: Name; readonly fields: JsonObject } {
  const parsed = v.safeParse(JSON_OBJECT, json);
  if (!parsed.success) throw new RingtideError("FRAME_MALFORMED", `the ${kind} command must be a JSON object`);
  const fields = parsed.output;
  const name = names.find((one) => one === fields["do"]);
  if (name === undefined) throw new RingtideError("UNSUPPORTED", `unknown ${kind} command '${String(fields["do"])}'`);
  return { name, fields };
}

const JSON_OBJECT = v.pipe(v.string(), v.parseJson(), v.looseObject({}));

export function parseFields<T>(schema: v.GenericSchema<unknown, T>, fields: unknown): T {
  return parseWith(schema, fields, "CONFIG_INVALID_VALUE", "the command");
}

export function mustBe(expected: string): (issue: v.BaseIssue<unknown>) => string {
  return ({ received }) => `must be ${expected}, not ${received}`;
}

export const POSITIVE_INTEGER = v.message(
  v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  mustBe("a positive integer"),
);
export const COUNT = v.message(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), mustBe("0 or a positive integer"));
export const TEXT = v.pipe(v.string(mustBe("a non-empty string")), v.nonEmpty("must be a non-empty string"));
export const BOOLEAN = v.boolean(mustBe("true or false"));
/** Any value other than `true` counts as false. Released programs may rely on that; new fields use `BOOLEAN`. */
export const LENIENT_FLAG = v.exactOptional(v.fallback(v.boolean(), false));

/** Gives callers the type of a value that is validated elsewhere. Accepts any value, or none. */
export function unchecked<T>(): v.GenericSchema<unknown, T> {
  return v.optional(v.any());
}
