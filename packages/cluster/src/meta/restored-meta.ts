import {
  asRingtideError,
  findPrefix,
  type GroupNumber,
  hexText,
  RingtideError,
  type Ttl,
  utf8Bytes,
} from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { FormationRecord } from "../base/members.ts";
import { MetaState } from "./state.ts";

/** Stands for the cluster that is still to form, while the state is checked. */
const ANY_CLUSTER: FormationRecord = {
  ...{ clusterUuid: "", clusterName: "", replicas: 1, groupsPerHeader: 1, precision: "ms" },
  members: [{ id: 1, uuid: "", addresses: { host: "", metaPort: 0, dataPort: 0, clientPort: 0 } }],
  slotStrategy: { name: "device-hash", slotCount: 1, salt: 0 },
};

/**
 * The state of the meta group in a backup, as a new cluster takes it over: whole, but for members and places, feeds, export
 * tasks and what it knew of backups. It takes writes. What counts on must not begin anew. A drop with an old number would look like a repeat to
 * the data groups, and a part with an old number would make files whose names exist.
 */
export class RestoredMeta {
  readonly storageGroups: readonly string[];
  readonly ttls: readonly Ttl[];
  readonly encoderVersion: EncoderVersion;
  /** The last group that split off from another. Undefined: none has. */
  readonly lastPart: GroupNumber | undefined;
  readonly #fields: object;
  readonly #names: ReadonlySet<string>;

  /** FORMAT_UNKNOWN for the state of a newer release, FRAME_MALFORMED for what is no such state. */
  constructor(json: string, { withoutTtl = false } = {}) {
    try {
      const { plan, feeds: _feeds, exports: _exports, backups: _backups, ...kept } = JSON.parse(json) as Stored;
      this.#fields = { ...kept, isReadOnly: undefined, ...(withoutTtl && { ttls: [] }), index: 1 };
      const state = new MetaState(ANY_CLUSTER, this.encode(new Uint8Array(0)));
      this.storageGroups = state.storageGroups;
      this.ttls = state.ttls;
      this.encoderVersion = state.encoderVersion;
      this.lastPart = plan?.lastPart;
    } catch (error) {
      const { code, message } = asRingtideError(error);
      if (code === "FORMAT_UNKNOWN") throw error;
      throw new RingtideError("FRAME_MALFORMED", `the state of the meta group: ${message}`, { cause: error });
    }
    this.#names = new Set(this.storageGroups);
  }

  isInStorageGroup(path: string): boolean {
    return findPrefix(path, (prefix) => this.#names.has(prefix)) !== undefined;
  }

  /** The first checkpoint of the new meta group. */
  encode(groupState: Uint8Array): Uint8Array {
    return utf8Bytes(JSON.stringify({ ...this.#fields, groupState: hexText(groupState) }));
  }
}

interface Stored {
  readonly plan?: { readonly lastPart?: GroupNumber };
  readonly [field: string]: unknown;
}
