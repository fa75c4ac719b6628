import { type Clock, RingtideError } from "@ringtide/common";
import { DEVICE_TAG } from "@ringtide/sql";
import type { Context, Names } from "../context.ts";

/** Returns the key that stands for an InfluxQL tag in a query. */
export function tagKeyOf(name: string): string {
  return name === "device" ? DEVICE_TAG : name;
}

export interface NamesRequest extends Pick<Context, "database" | "policy" | "query"> {
  readonly user: string;
  /** The number of changes to users and privileges that this node knows. No answer is reused after a change. */
  readonly accessChanges: () => number;
}

/** The names that users have recently asked for. A node has one. */
export class NamesCache {
  readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  namesFor(_request: NamesRequest): Names {
    return { measurements: () => Promise.reject(new RingtideError("UNSUPPORTED", "SELECT is not supported")) };
  }
}
