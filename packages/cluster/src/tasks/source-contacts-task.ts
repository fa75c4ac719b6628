import { supports } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { SourceContacts } from "../health/source-contacts.ts";
import type { MetaState } from "../meta/state.ts";

const INTERVAL_MS = 5000;

interface SourceContactsTaskParts {
  readonly metaState: MetaState;
  readonly coordinator: Coordinator;
  readonly time: ClusterTime;
  readonly sourceContacts: SourceContacts;
}

/** Saves this node's contacts with source clusters in the meta group, so that all nodes know them, also after a restart. */
export class SourceContactsTask extends PeriodicTask {
  constructor(ports: TaskPorts, { metaState, coordinator, time, sourceContacts }: SourceContactsTaskParts) {
    super(ports, {
      name: "source-contacts",
      failureMessage: "failed to save the last contacts of the sync sources",
      intervalMs: INTERVAL_MS,
      isWanted: () => sourceContacts.hasUnsaved && supports(metaState, "sites"),
      run: () =>
        sourceContacts.save(Math.floor(time.nowMs), (unsaved) =>
          coordinator.writeMeta(undefined, { kind: "noteContacts", contacts: unsaved }),
        ),
    });
  }
}
