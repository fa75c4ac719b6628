import { SHORT_PATH_LENGTH } from "@ringtide/common";

/** The default of max_series allows 1 KiB of heap for each series. Names may fill half of that. */
const SERIES_BYTES = 512;

/** The memory of a name. A character beyond Latin-1 doubles it, which is worth checking only in long names. */
export function nameBytes(name: string): number {
  return name.length > SHORT_PATH_LENGTH && /[\u0100-\uffff]/.test(name) ? 2 * name.length : name.length;
}

/** How many series a name counts as under max_series, in addition to the series that use it. */
export function nameWeight(name: string): number {
  return name.length > SHORT_PATH_LENGTH ? Math.ceil(nameBytes(name) / SERIES_BYTES) : 0;
}
