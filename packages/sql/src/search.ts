import type { TypeName } from "./data-types.ts";

/** What the schema alone tells of a series or a device. */
export type SchemaSearch =
  /** The series has the tag with this value, or with `isPart` with a value that contains it. */
  | { readonly kind: "tag"; readonly key: string; readonly value: string; readonly isPart: boolean }
  /** The path contains the text, in upper or lower case. */
  | { readonly kind: "path"; readonly part: string }
  | { readonly kind: "type"; readonly type: TypeName }
  /** The device uses this template, or with `negated` another one. `name` undefined: it uses none, or any. */
  | { readonly kind: "template"; readonly name: string | undefined; readonly negated: boolean };
