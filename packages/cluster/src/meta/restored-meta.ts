import {
  asRingtideError,
  findPrefix,
  type GroupNumber,
  hexText,
  type PolicyMap,
  RingtideError,
  type Ttl,
  utf8Bytes,
} from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { FormationRecord } from "../base/members.ts";
import { MetaState } from "./state.ts";

/** A placeholder for the future cluster, used to validate the state. */
const ANY_CLUSTER: FormationRecord = {
  ...{ clusterUuid: "", clusterName: "", replicas: 1, groupsPerHeader: 1, precision: "ms" },
  members: [{ id: 1, uuid: "", addresses: { host: "", metaPort: 0, dataPort: 0, clientPort: 0 } }],
  slotStrategy: { name: "device-hash", slotCount: 1, salt: 0 },
};

/**
 * A backup's meta state, as a new cluster inherits it: everything except the plan, feeds, export tasks, backup records,
 * listed deletions, console logins and read-only mode.
 *
 * Counters must continue rather than restart. A drop with a reused number would look like a retry
 * to the data groups, and a part with a reused number would create files whose names exist.
 */
export class RestoredMeta {
  readonly storageGroups: readonly string[];
  readonly policies: PolicyMap;
  readonly ttls: readonly Ttl[];
  readonly alertReceivers: readonly string[];
  readonly encoderVersion: EncoderVersion;
  /** The last group created by a split, if any. */
  readonly lastPart: GroupNumber | undefined;
  readonly #fields: object;
  readonly #names: ReadonlySet<string>;

  /** Throws FORMAT_UNKNOWN for the state of a newer release, and FRAME_MALFORMED for invalid input. */
  constructor(json: string, { withoutTtl = false } = {}) {
    try {
      const { plan, feeds: _feeds, exports: _exports, backups: _backups, ...kept } = JSON.parse(json) as Stored;
      this.#fields = {
        ...kept,
        isReadOnly: undefined,
        deletions: undefined,
        consoleLogins: undefined,
        ...(withoutTtl && { ttls: [] }),
        index: 1,
      };
      const state = new MetaState(ANY_CLUSTER, this.encode(new Uint8Array(0)));
      this.storageGroups = state.storageGroups;
      this.policies = state.policies.map;
      this.ttls = state.ttls;
      this.alertReceivers = [...new Set(state.alertRules.flatMap(({ alert }) => alert.receiver ?? []))];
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
