import { ByteReader, ByteWriter, RingtideError } from "@ringtide/common";
import { type Configuration, decodeConfiguration, encodeConfiguration } from "@ringtide/raft";

const VERSION = 1;
/** The version of a state that includes a split. */
const SPLIT_VERSION = 2;

/**
 * The Raft metadata of a checkpoint: the term of its entry and the group's members at that entry. The core needs it
 * once the log before the checkpoint is truncated. It is stored with each checkpoint and sent with snapshots.
 */
export interface GroupState {
  readonly term: number;
  readonly configuration: Configuration;
  /** The checkpoint's entry is a SPLIT with this payload. */
  readonly split?: Uint8Array;
}

export function encodeGroupState({ term, configuration, split }: GroupState): Uint8Array {
  const members = encodeConfiguration(configuration);
  const writer = new ByteWriter(16 + members.length).u8(split === undefined ? VERSION : SPLIT_VERSION);
  writer.u53(term).bytes(members);
  return (split === undefined ? writer : writer.bytes(split)).finish();
}

/**
 * Returns undefined for empty input, which means that there is no checkpoint yet. Throws FRAME_MALFORMED if the bytes
 * are not a group state.
 */
export function decodeGroupState(bytes: Uint8Array, where: string): GroupState | undefined {
  if (bytes.length === 0) return undefined;
  const reader = new ByteReader(bytes, where);
  const version = reader.u8();
  if (version !== VERSION && version !== SPLIT_VERSION)
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `${where}: group state has version ${version}; this release reads version ${VERSION}`,
    );
  const term = reader.u53();
  const configuration = decodeConfiguration(reader.bytes());
  const split = version === SPLIT_VERSION ? { split: reader.bytes().slice() } : {};
  reader.end();
  return { term, configuration, ...split };
}
