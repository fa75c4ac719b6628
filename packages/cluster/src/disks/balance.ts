import type { GroupNumber } from "@ringtide/common";

interface Room {
  /** Free space above the low water mark. */
  readonly roomBytes: number;
  readonly replicas: number;
}

/** Chooses the disk for a new replica: the one with the most room per replica, because groups grow about equally. */
export function roomiest<T extends Room>(disks: readonly T[]): T {
  const share = ({ roomBytes, replicas }: Room) => (roomBytes > 0 ? roomBytes / (replicas + 1) : roomBytes);
  return disks.reduce((best, one) => (share(one) > share(best) ? one : best));
}

export interface DiskLoad {
  readonly directory: string;
  readonly freeBytes: number;
  readonly isLow: boolean;
  readonly replicas: readonly { readonly group: GroupNumber; readonly bytes: number; readonly mayMove: boolean }[];
}

export interface BalanceRules {
  readonly lowWaterBytes: number;
  /** Added to the size of each replica, for the rows in its memtable. Without it, every flush could cause a move. */
  readonly growthBytes: number;
  /** Only disks that are low give up replicas. */
  readonly onlyRelief: boolean;
  /** The group whose move failed last. It may fail every time, so it is chosen only if no other can leave its disk. */
  readonly failed?: GroupNumber | undefined;
}

export interface PlannedMove {
  readonly group: GroupNumber;
  readonly to: string;
}

/** After a move, the target's load must be below this share of the source's load before it. */
const WORTHWHILE = 0.8;
/** A move leaves the target this far above the low water mark, which is more than a low disk needs to recover. */
export const LOW_WATER_MARGIN = 1.25;

export function hasRoomFor(freeBytes: number, bytes: number, lowWaterBytes: number): boolean {
  return freeBytes - bytes > lowWaterBytes * LOW_WATER_MARGIN;
}

/**
 * Chooses the next automatic move, if one is due. A disk's load is the share that replicas take of the space available
 * to them. A move needs a target that is then clearly less loaded than the source was. The opposite move cannot meet
 * that condition too, so replicas do not go back and forth. A low disk gives its replicas to any disk with room.
 */
export function nextMove(disks: readonly DiskLoad[], rules: BalanceRules): PlannedMove | undefined {
  const { lowWaterBytes, growthBytes, onlyRelief, failed } = rules;
  const loadOf = ({ replicas, freeBytes }: DiskLoad, addedWeight = 0) => {
    const usedBytes = replicas.reduce((sum, { bytes }) => sum + bytes, 0);
    const weight = usedBytes + replicas.length * growthBytes + addedWeight;
    return weight / Math.max(1, usedBytes + freeBytes - lowWaterBytes);
  };
  const sources = disks
    .filter(({ isLow }) => isLow || !onlyRelief)
    .sort((a, b) => Number(b.isLow) - Number(a.isLow) || loadOf(b) - loadOf(a));
  for (const source of sources) {
    let best: (PlannedMove & { readonly load: number }) | undefined;
    for (const { group, bytes, mayMove } of source.replicas) {
      if (!mayMove || (source.isLow && bytes === 0)) continue;
      const weight = bytes + growthBytes;
      for (const target of disks) {
        if (target === source || target.isLow || !hasRoomFor(target.freeBytes, bytes, lowWaterBytes)) continue;
        if (!source.isLow && loadOf(target, weight) >= loadOf(source) * WORTHWHILE) continue;
        const load =
          group === failed ? Number.POSITIVE_INFINITY : Math.max(loadOf(target, weight), loadOf(source, -weight));
        if (best === undefined || load < best.load) best = { group, to: target.directory, load };
      }
    }
    if (best !== undefined) return { group: best.group, to: best.to };
  }
  return undefined;
}
