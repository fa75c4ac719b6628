import { pathTooLongError, splitSeries } from "@ringtide/common";
import type { Write } from "../api.ts";
import { insertedNames } from "./row-blocks.ts";

/** Throws PATH_INVALID if a write names a longer path. A replica of an earlier release could not apply it. */
export function checkPathLengths(write: Write, maxLength: number): void {
  const check = (path: string): void => {
    if (path.length > maxLength) throw pathTooLongError(path, maxLength);
  };
  const checkName = (device: string, name: string | undefined): void => {
    if (name !== undefined && device.length + 1 + name.length > maxLength) check(`${device}.${name}`);
  };
  const checkSeries = (path: string, alias: string | undefined): void => {
    check(path);
    if (alias !== undefined) checkName(splitSeries(path).device, alias);
  };
  switch (write.kind) {
    case "insertBlocks":
    case "insertBatch":
    case "insertRows":
      for (const { device, measurements } of insertedNames(write))
        for (const name of measurements) checkName(device, name);
      break;
    case "import":
      for (const item of write.items) {
        for (const name of item.measurements) checkName(item.device, name);
        if (item.kind === "series") checkName(item.device, item.alias);
      }
      break;
    case "createSeries":
    case "ensureSeries":
      for (const { path, alias } of write.series) checkSeries(path, alias);
      break;
    case "alterSeries":
      checkSeries(write.path, write.alteration.kind === "upsert" ? write.alteration.alias : undefined);
      break;
    default:
      if ("patterns" in write) for (const pattern of write.patterns) check(pattern);
  }
}
