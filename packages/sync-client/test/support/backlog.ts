import { RingtideError } from "@ringtide/common";
import { aheadNumber } from "@ringtide/engine";
import { expect } from "vitest";
import { Sender } from "../../src/index.ts";
import { pacedPorts, type useClusters } from "./clusters.ts";
import { GROUP } from "./group.ts";

export const DEVICES = Array.from({ length: 12 }, (_, i) => `root.sg.d${i}`);
export const BUSY = { refuses: new RingtideError("OVERLOADED", "busy") };

/**
 * Starts a client on a backlog, during which `writeNewest` writes rows that are sent ahead. The target then becomes
 * busy, and the client gives up.
 */
export async function passBacklog(
  { source, target, settings }: Awaited<ReturnType<ReturnType<typeof useClusters>>>,
  writeNewest: () => void,
): Promise<Sender> {
  for (const device of DEVICES) source.group.write(device, 0, 2000, Math.sin);
  let group = 0;
  let isOver = false;
  target.fault = ({ range, chunk }) => {
    const before = group;
    group = range?.group ?? group;
    // The newest rows have arrived, and the backlog has resumed.
    isOver ||= before === aheadNumber(GROUP) && group === GROUP;
    if (chunk !== null && target.chunks.length === 3) writeNewest();
    return isOver ? BUSY : undefined;
  };
  const slow = { periodMs: 20, chunkBytes: 2000, maxBytesPerSecond: 5000 };
  const sender = await Sender.open(pacedPorts(), { ...settings, ...slow, maxFailures: 1 });
  await expect(sender.round(new AbortController().signal)).rejects.toMatchObject({ code: "OVERLOADED" });
  target.fault = () => undefined;
  return sender;
}
