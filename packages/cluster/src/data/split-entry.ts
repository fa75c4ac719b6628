import { ByteReader, ByteWriter } from "@ringtide/common";
import { type DigestVersion, knownDigestVersion, type SlotRun, type SplitPart } from "@ringtide/engine";
import { type EncoderVersion, knownEncoderVersion } from "@ringtide/tsfile";

export interface SplitEntry {
  /** The epoch that the split ends. A SPLIT for another epoch has no effect, because the group has split since. */
  readonly epoch: number;
  /** The versions for the split's flush. */
  readonly encoderVersion: EncoderVersion;
  readonly digestVersion: DigestVersion;
  /** The first part keeps the group's number. */
  readonly parts: readonly SplitPart[];
}

const VERSION = 1;
/** The version of entries that request a state digest. */
const DIGEST_VERSION = 2;

export function encodeSplit({ epoch, encoderVersion, digestVersion, parts }: SplitEntry): Uint8Array {
  const writer = new ByteWriter(64)
    .u8(digestVersion === 0 ? VERSION : DIGEST_VERSION)
    .u53(epoch)
    .u8(encoderVersion);
  if (digestVersion !== 0) writer.u8(digestVersion);
  writer.u32(parts.length);
  for (const { group, slots } of parts) {
    writer.u32(group).u32(slots.length);
    for (const [from, to] of slots) writer.u32(from).u32(to);
  }
  return writer.finish();
}

export function decodeSplit(payload: Uint8Array): SplitEntry {
  const reader = new ByteReader(payload, "split of a group");
  const version = reader.u8();
  if (version !== VERSION && version !== DIGEST_VERSION) reader.fail(`unknown version ${version}`);
  const epoch = reader.u53();
  const encoderVersion = knownEncoderVersion(reader.u8());
  const digestVersion = version === VERSION ? 0 : knownDigestVersion(reader.u8());
  const parts = Array.from({ length: reader.count(8) }, () => ({
    group: reader.u32(),
    slots: Array.from({ length: reader.count(8) }, (): SlotRun => [reader.u32(), reader.u32()]),
  }));
  reader.end();
  return { epoch, encoderVersion, digestVersion, parts };
}
