import {
  allEnded,
  asRingtideError,
  assert,
  batchesByPath,
  type GroupNumber,
  hasCode,
  isTransient,
  slotOf,
  splitSeries,
  utf8Bytes,
} from "@ringtide/common";
import type { TypeChange } from "@ringtide/tsfile";
import { RequestKind } from "../base/request.ts";
import { MAX_WIDENING_PATHS, type Widening, type WideningReport } from "../base/widening.ts";
import type { MetaState } from "../meta/state.ts";
import type { Coordinator } from "./coordinator.ts";

interface WideningParts {
  readonly metaState: MetaState;
  readonly coordinator: Pick<Coordinator, "write" | "writeMeta" | "writeDeadline" | "otherTable">;
}

const ANNOUNCE_MS = 1000;

/** Sends a widening to the groups that it concerns, and adds up their reports. After a split, it starts again. */
export async function widenInGroups(parts: WideningParts, what: Widening): Promise<WideningReport> {
  const { metaState, coordinator } = parts;
  for (;;) {
    const { table } = metaState;
    const total: WideningReport = { doubles: 0, others: 0, refused: 0, refusals: [] };
    const sendAll = async ([group, requests]: GroupRequests): Promise<void> => {
      for (const request of requests) {
        const payload = utf8Bytes(JSON.stringify({ ...request, epoch: table.plan(group)?.epoch ?? 0 }));
        const report = await send(parts, group, payload);
        total.doubles += report.doubles;
        total.formerFloats = (total.formerFloats ?? 0) + (report.formerFloats ?? 0);
        total.others += report.others;
        total.refused += report.refused;
        total.refusals.push(...report.refusals);
      }
    };
    try {
      await allEnded(byGroup(metaState, what).map(sendAll));
      if (total.doubles > 0) await announce(parts);
      return total;
    } catch (error) {
      if (!hasCode(error, "SLOT_NOT_OWNED")) throw error;
      await coordinator.otherTable(table, coordinator.writeDeadline(), new AbortController().signal);
      if (metaState.table === table) throw error;
    }
  }
}

/** Writes must not depend on the meta group. Without it, the cached types expire after some seconds. */
async function announce({ coordinator }: WideningParts): Promise<void> {
  try {
    await coordinator.writeMeta(undefined, { kind: "noteWidening" }, coordinator.writeDeadline().part(ANNOUNCE_MS));
  } catch (error) {
    if (!isTransient(asRingtideError(error))) throw error;
  }
}

type GroupRequests = readonly [GroupNumber, readonly Widening[]];

function byGroup({ table, formation }: MetaState, what: Widening): readonly GroupRequests[] {
  if ("pattern" in what) return table.groups.map(({ group }) => [group, [what]]);
  const groupOf = (path: string) => table.groupOfSlot(slotOf(splitSeries(path).device, formation.slotStrategy));
  return Array.from(Map.groupBy(what.paths, groupOf), ([group, all]) => [
    group,
    Array.from(
      batchesByPath(all, MAX_WIDENING_PATHS, (path) => path),
      (paths) => ({ ...what, paths }),
    ),
  ]);
}

/** A leader stops early only after it has widened some series, so this ends. */
async function send({ coordinator }: WideningParts, group: GroupNumber, payload: Uint8Array): Promise<WideningReport> {
  for (;;) {
    const applied = await coordinator.write(group, undefined, () => payload, { kind: RequestKind.WIDEN, isOnce: true });
    assert(applied.report !== undefined, "a leader reports on a widening");
    const report = JSON.parse(applied.report) as WideningReport;
    if (report.isUnfinished !== true) return report;
  }
}

interface WideningCluster {
  readonly data: { widen(what: Widening): Promise<WideningReport> };
}

/** Widens the targets of a copy, given by path. Returns the paths that were refused. */
export async function widenTargets(
  { data }: WideningCluster,
  changes: ReadonlyMap<string, TypeChange>,
  { onlyInferred }: { readonly onlyInferred: boolean },
): Promise<ReadonlySet<string>> {
  const refused = new Set<string>();
  for (const [change, paths] of Map.groupBy(changes.keys(), (path) => changes.get(path) as TypeChange)) {
    const { refusals } = await data.widen({ paths, onlyInferred, change });
    for (const { path } of refusals) refused.add(path);
  }
  return refused;
}
