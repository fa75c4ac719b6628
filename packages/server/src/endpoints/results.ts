import { type ExecuteRequest, ExecuteResponse, encodeMessage, type Init } from "@ringtide/proto";
import { LastBatch, lossesOf, noteText } from "@ringtide/query";
import type { StatementResult } from "@ringtide/session";
import {
  blockOf,
  type ColumnBatch,
  columnCountOf,
  commonEncoderVersion,
  DataType,
  type EncoderVersion,
  type LastByDevice,
  type LastNames,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_ROWS,
  seriesTypeOf,
  sliceBatch,
  timesAscend,
  typeName,
} from "@ringtide/tsfile";
import { withDeviceRuns } from "./device-runs.ts";
import { gathered } from "./gathered.ts";

/** Yields the messages of a result: header, rows and summary. Calls `onFirst` when the first rows are available. */
export async function* sendRows(
  result: Extract<StatementResult, { kind: "rows" }>,
  request: Pick<ExecuteRequest, "encoderVersion" | "lastNamesDigest" | "takesDeviceRuns" | "takesLastPoints">,
  onFirst: () => void,
): AsyncGenerator<Uint8Array> {
  const { rows, served, expired } = result;
  let isFirst = true;
  try {
    const newestEncoder = commonEncoderVersion(request.encoderVersion);
    yield encodeMessage(ExecuteResponse, {
      header: {
        columns: rows.columns.map((column) => ({ name: column.name, type: typeName(seriesTypeOf(column)) })),
        hasTime: rows.hasTime,
        descending: rows.descending,
        operation: rows.operation,
        notes: (rows.notes ?? []).map(noteText),
        losses: { notes: lossesOf(rows).map(noteText) },
        fallback: result.fallback ?? {},
        lastNames: rows.lastNames === undefined ? null : sentNames(rows.lastNames, request, newestEncoder),
      },
    });
    const sendsRuns = request.takesDeviceRuns && rows.columns[0]?.name === "Device";
    let count = 0;
    for await (const batch of gathered(rows.batches)) {
      if (isFirst) onFirst();
      isFirst = false;
      count += batch.rows;
      const isByDevice = batch instanceof LastBatch && request.takesDeviceRuns && request.takesLastPoints;
      const messages = isByDevice
        ? [lastMessage(batch.source, newestEncoder)]
        : messagesOf(batch, newestEncoder, sendsRuns);
      for (const message of messages) yield encodeMessage(ExecuteResponse, message);
    }
    if (isFirst) onFirst();
    yield encodeMessage(ExecuteResponse, {
      done: {
        rows: count,
        affected: 0,
        expired: expired?.rows,
        served: served(),
        losses: { notes: lossesOf(rows).map(noteText) },
        notes: (rows.finalNotes?.() ?? []).map(noteText),
      },
    });
  } finally {
    // The client may disconnect while the header is being sent, before the batches are read, so close them here.
    await rows.batches[Symbol.asyncIterator]().return?.();
  }
}

function sentNames(names: LastNames, request: Pick<ExecuteRequest, "lastNamesDigest">, newestEncoder: EncoderVersion) {
  const digest = String(names.digest);
  return digest === request.lastNamesDigest
    ? { digest }
    : { digest, block: blockOf(names.batch, newestEncoder, READ_ONCE) };
}

function lastMessage({ devices, measurements, points }: LastByDevice, encoder: EncoderVersion): Init<ExecuteResponse> {
  return {
    batch: blockOf(points, encoder, READ_ONCE),
    deviceRuns: blockOf(devices, encoder, READ_ONCE),
    lastMeasurements: blockOf(measurements, encoder, READ_ONCE),
  };
}

/**
 * Encodes result rows as blocks.
 *
 * Ascending timestamps become the block's own timestamps. Others (ORDER BY TIME DESC, SELECT LAST) are sent as a
 * leading INT64 column in a block without timestamps. Rows with too many columns for one block span several.
 */
function* messagesOf(
  batch: ColumnBatch,
  newestEncoder: EncoderVersion,
  sendsRuns: boolean,
): Generator<Init<ExecuteResponse>> {
  for (let from = 0; from < batch.rows; from += MAX_BLOCK_ROWS) {
    const part =
      batch.rows <= MAX_BLOCK_ROWS ? batch : sliceBatch(batch, from, Math.min(batch.rows, from + MAX_BLOCK_ROWS));
    const split = sendsRuns ? withDeviceRuns(part) : undefined;
    const rest = split?.rest ?? part;
    let deviceRuns = split && blockOf(split.runs, newestEncoder, READ_ONCE);
    for (const block of blocksOf(timesAscend(rest) ? rest : timesInFront(rest), newestEncoder)) {
      yield { batch: block, deviceRuns };
      deviceRuns = undefined;
    }
  }
}

const READ_ONCE = { isReadOnce: true } as const;

function* blocksOf(batch: ColumnBatch, newestEncoder: EncoderVersion): Generator<Uint8Array> {
  if (columnCountOf(batch) <= MAX_BLOCK_COLUMNS) {
    yield blockOf(batch, newestEncoder, READ_ONCE);
    return;
  }
  const { rows, times, columns } = batch;
  for (let from = 0; from < columns.length; from += MAX_BLOCK_COLUMNS)
    yield blockOf({ rows, times, columns: columns.slice(from, from + MAX_BLOCK_COLUMNS) }, newestEncoder, READ_ONCE);
}

function timesInFront(batch: ColumnBatch): ColumnBatch {
  const { times, rows, columns } = batch;
  if (times === undefined) return batch;
  const values = new BigInt64Array(rows);
  // Writing 32-bit halves avoids a BigInt per row. The base is a multiple of 2^52, so it has no low half.
  const halves = new Int32Array(values.buffer);
  const { offsets } = times;
  const high = Number(times.base >> 32n);
  for (let i = 0; i < rows; i++) {
    const offset = offsets[i] as number;
    const upper = Math.floor(offset / 2 ** 32);
    halves[2 * i] = offset - upper * 2 ** 32;
    halves[2 * i + 1] = high + upper;
  }
  return { rows, times: undefined, columns: [{ type: DataType.INT64, values, present: undefined }, ...columns] };
}
