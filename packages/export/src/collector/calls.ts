import { RingtideError } from "@ringtide/common";
import { type CollectorCall, decodeMessage, type NextCall, OperateRequest, type RowsCall } from "@ringtide/proto";

/* Validates collector requests, since anyone can reach its port. The node validates feed positions and notes. */

type Fields = Readonly<Record<string, unknown>>;

const isNumber = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;
const isRun = (run: unknown, length: number) => Array.isArray(run) && run.length === length && run.every(isNumber);
const isTable = (table: unknown, runLength: number) =>
  Array.isArray(table) &&
  typeof table[0] === "string" &&
  Array.isArray(table[1]) &&
  table[1].every((run) => isRun(run, runLength));
const areTables = (tables: unknown, runLength: number) =>
  Array.isArray(tables) && tables.every((table) => isTable(table, runLength));

function read<Call extends CollectorCall>(bytes: Uint8Array, isFine: (fields: Fields) => boolean): Call {
  const { json } = decodeMessage(OperateRequest, bytes, "collector request");
  try {
    const fields = JSON.parse(json) as Fields & Call;
    const { token, task, feed, node, group } = fields as Fields;
    if (typeof token === "string" && [task, feed, node, group].every(isNumber) && isFine(fields)) return fields;
  } catch (cause) {
    throw new RingtideError("FRAME_MALFORMED", "a collector request must be a JSON object", { cause });
  }
  throw new RingtideError("FRAME_MALFORMED", "a field of a collector request is missing or has the wrong type");
}

export function readNextCall(bytes: Uint8Array): NextCall {
  return read(bytes, ({ note = "" }) => typeof note === "string");
}

export function readRowsCall(bytes: Uint8Array): RowsCall {
  const call = read<RowsCall>(
    bytes,
    ({ epoch, fromSlot, maxBytes, has, earlier = [], encoderVersion = 0 }) =>
      [epoch, fromSlot, maxBytes, encoderVersion].every(isNumber) && areTables(has, 2) && areTables(earlier, 3),
  );
  if (call.takesOverlaps === true) return call;
  throw new RingtideError(
    "UNSUPPORTED",
    "the SyncTool is older than release 0.6.0: upgrade it, and its tasks continue",
  );
}
