import type { ForceOptions } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import { type Fields, numberOf } from "../fields.ts";

/** Validates the fields of the command `forceQuorum`. */
export function forceOptionsOf({ isTrial, lost, acceptsLoss }: Fields): ForceOptions {
  const options = { isTrial: isTrial !== false, acceptsLoss: acceptsLoss === true };
  if (lost === undefined) return options;
  if (!Array.isArray(lost))
    throw new RingtideError("CONFIG_INVALID_VALUE", `'lost' must be a list of node ids, not ${JSON.stringify(lost)}`);
  return { ...options, lost: lost.map((node: unknown) => numberOf({ lost: node }, "lost")) };
}
