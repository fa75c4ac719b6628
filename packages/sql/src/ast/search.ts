import type { TypeName } from "../catalogue/data-types.ts";

/** A series must satisfy all of these. */
export interface SearchTerms {
  /** The path, or the path with the alias as its last name, contains the word, ignoring case. */
  readonly words: readonly string[];
  /** The series has the tag with this value, stored or in its path. */
  readonly tags: readonly (readonly [key: string, value: string])[];
}

/** A filter on series or devices that needs only the schema. */
export type SchemaSearch =
  /** The series has the tag with this value, or with `isPart` with a value that contains it. */
  | { readonly kind: "tag"; readonly key: string; readonly value: string; readonly isPart: boolean }
  /** The path contains `part`, ignoring case. */
  | { readonly kind: "path"; readonly part: string }
  | ({ readonly kind: "terms" } & SearchTerms)
  | { readonly kind: "type"; readonly type: TypeName }
  /** The device uses this template, or with `negated` another one. Without `name`: it uses none, or any. */
  | { readonly kind: "template"; readonly name: string | undefined; readonly negated: boolean };
