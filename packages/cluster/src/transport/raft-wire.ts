import { type GroupNumber, RingtideError } from "@ringtide/common";
import { type Init, type RaftMessage, RaftMessageType as Type } from "@ringtide/proto";
import type { Entry, Message } from "@ringtide/raft";
import { decodeEntry, encodeEntryParts } from "@ringtide/raftlog";

/** Encodes a Raft message. Entries are sent in the record format of the log. */
export function toWire(message: Message): Init<RaftMessage> {
  const { group, from, to, term } = message;
  switch (message.type) {
    case "append":
      return {
        group,
        from,
        to,
        term,
        type: Type.APPEND,
        index: message.prevIndex,
        logTerm: message.prevTerm,
        commit: message.commit,
        otherIndex: message.acknowledged ?? 0,
        records: message.entries.map((entry) => encodeEntryParts(message.group, entry)),
      };
    case "appendResponse":
      return {
        group,
        from,
        to,
        term,
        type: Type.APPEND_RESPONSE,
        reject: message.reject,
        index: message.index,
        logTerm: message.hintTerm,
        otherIndex: message.rejectedPrevIndex,
      };
    default:
      return otherToWire(message);
  }
}

/** Encodes the messages that are not sent for every entry, and can afford the cost of an object spread. */
function otherToWire(message: Exclude<Message, { type: "append" | "appendResponse" }>): Init<RaftMessage> {
  const envelope = { group: message.group, from: message.from, to: message.to, term: message.term };
  switch (message.type) {
    case "vote":
      return {
        ...envelope,
        type: Type.VOTE,
        preVote: message.preVote,
        index: message.lastIndex,
        logTerm: message.lastTerm,
        transfer: message.transfer,
      };
    case "voteResponse":
      return {
        ...envelope,
        type: Type.VOTE_RESPONSE,
        logTerm: message.askedTerm,
        preVote: message.preVote,
        granted: message.granted,
      };
    case "heartbeat":
      return {
        ...envelope,
        type: Type.HEARTBEAT,
        commit: message.commit,
        otherIndex: message.allMatch,
        readContext: message.readContext,
        quiesce: message.quiesce,
      };
    case "heartbeatResponse":
      return { ...envelope, type: Type.HEARTBEAT_RESPONSE, readContext: message.readContext };
    case "timeoutNow":
      return { ...envelope, type: Type.TIMEOUT_NOW };
    case "snapshot":
      return {
        ...envelope,
        type: Type.SNAPSHOT,
        index: message.index,
        logTerm: message.snapshotTerm,
        voters: [...message.configuration.voters],
        votersOutgoing: [...message.configuration.votersOutgoing],
        learners: [...message.configuration.learners],
      };
  }
}

/**
 * Decodes a Raft message and verifies the checksums of its records. Throws FRAME_MALFORMED for anything that a correct
 * peer would not send.
 */
export function fromWire(wire: RaftMessage): Message {
  const { group, from, to, term } = wire;
  switch (wire.type) {
    case Type.APPEND:
      return {
        group,
        from,
        to,
        term,
        type: "append",
        prevIndex: wire.index,
        prevTerm: wire.logTerm,
        commit: wire.commit,
        acknowledged: wire.otherIndex,
        entries: entriesOf(wire.records, wire.group, wire.index),
      };
    case Type.APPEND_RESPONSE:
      return {
        group,
        from,
        to,
        term,
        type: "appendResponse",
        reject: wire.reject,
        index: wire.index,
        hintTerm: wire.logTerm,
        rejectedPrevIndex: wire.otherIndex,
      };
    default:
      return otherFromWire(wire);
  }
}

function otherFromWire(wire: RaftMessage): Message {
  const envelope = { group: wire.group, from: wire.from, to: wire.to, term: wire.term };
  switch (wire.type) {
    case Type.VOTE:
      return {
        ...envelope,
        type: "vote",
        preVote: wire.preVote,
        lastIndex: wire.index,
        lastTerm: wire.logTerm,
        transfer: wire.transfer,
      };
    case Type.VOTE_RESPONSE:
      return {
        ...envelope,
        type: "voteResponse",
        askedTerm: wire.logTerm,
        preVote: wire.preVote,
        granted: wire.granted,
      };
    case Type.HEARTBEAT:
      return {
        ...envelope,
        type: "heartbeat",
        commit: wire.commit,
        allMatch: wire.otherIndex,
        readContext: wire.readContext,
        quiesce: wire.quiesce,
      };
    case Type.HEARTBEAT_RESPONSE:
      return { ...envelope, type: "heartbeatResponse", readContext: wire.readContext };
    case Type.TIMEOUT_NOW:
      return { ...envelope, type: "timeoutNow" };
    case Type.SNAPSHOT:
      return {
        ...envelope,
        type: "snapshot",
        index: wire.index,
        snapshotTerm: wire.logTerm,
        configuration: { voters: wire.voters, votersOutgoing: wire.votersOutgoing, learners: wire.learners },
      };
    default:
      throw new RingtideError("FRAME_MALFORMED", `raft message of unknown type ${wire.type}`);
  }
}

function entriesOf(records: readonly Uint8Array[], group: GroupNumber, prevIndex: number): Entry[] {
  return records.map((record, position) => {
    const decoded = decodeEntry(record, 0);
    if (decoded.group !== group || decoded.entry.index !== prevIndex + 1 + position) {
      throw new RingtideError(
        "FRAME_MALFORMED",
        `append of group ${group} after ${prevIndex}: record ${position} is entry ${decoded.entry.index} of group ${decoded.group}`,
      );
    }
    return decoded.entry;
  });
}

const SMALL_MESSAGE_BYTES = 64;

/** The approximate size of an encoded message. */
export function sizeOfMessage(message: Message): number {
  if (message.type !== "append") return SMALL_MESSAGE_BYTES;
  let bytes = SMALL_MESSAGE_BYTES;
  for (const entry of message.entries) bytes += entry.payload.length + SMALL_MESSAGE_BYTES;
  return bytes;
}
