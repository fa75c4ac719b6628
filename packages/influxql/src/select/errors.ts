import type { Place } from "@ringtide/sql";
import { errorAt } from "../syntax/errors.ts";

/** Throws for a statement that parses but has no meaning. */
export function invalid({ place }: { readonly place: Place }, message: string): never {
  throw errorAt(place, message, "SQL_SEMANTIC");
}

export function unsupported({ place }: { readonly place: Place }, message: string): never {
  throw errorAt(place, message, "UNSUPPORTED");
}
