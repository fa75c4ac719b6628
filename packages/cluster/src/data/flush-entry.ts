import { ByteReader, ByteWriter, RingtideError } from "@ringtide/common";
import { decodeFeedUpdate, encodeFeedUpdate, type FlushCommand, knownDigestVersion } from "@ringtide/engine";
import { type EncoderVersion, knownEncoderVersion } from "@ringtide/tsfile";

/** Encodes the payload of a FLUSH. Nodes that predate the other fields read only its first byte. */
export function encodeFlush({ encoderVersion, digestVersion, contentVersion = 0, feeds }: FlushCommand): Uint8Array {
  const writer = new ByteWriter(64).u8(encoderVersion);
  if (digestVersion === 0 && contentVersion === 0 && feeds === undefined) return writer.finish();
  writer.u8(digestVersion).u8(contentVersion);
  return (feeds === undefined ? writer : writer.raw(encodeFeedUpdate(feeds))).finish();
}

/** Old entries have no payload, which means encoder version 1. */
export function decodeFlush(index: number, payload: Uint8Array, newestEncoder: EncoderVersion): FlushCommand {
  if (payload.length === 0) return { encoderVersion: 1, digestVersion: 0 };
  const reader = new ByteReader(payload, `entry ${index}`);
  const version = reader.u8();
  if (version > newestEncoder)
    throw new RingtideError("FORMAT_UNKNOWN", `entry ${index} requires encoder version ${version}: update this node`);
  const encoderVersion = knownEncoderVersion(version);
  if (payload.length === 1) return { encoderVersion, digestVersion: 0 };
  const digestVersion = knownDigestVersion(reader.u8());
  // Nothing stored depends on content digests, so a node that does not know `contentVersion` just reports no digests.
  const contentVersion = reader.u8() === 1 ? { contentVersion: 1 as const } : {};
  const feeds = payload.length > 3 ? decodeFeedUpdate(payload.subarray(3)) : undefined;
  return { encoderVersion, digestVersion, ...contentVersion, feeds };
}
