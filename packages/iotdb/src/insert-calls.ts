import type { Written } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import { partlyRefused, type SentRows } from "@ringtide/session";
import type { Calls } from "./call-types.ts";
import { decompressTablet } from "./compressed/tablet.ts";
import type { ClientConnection } from "./connection.ts";
import type { Status } from "./generated/messages.ts";
import { looseValue } from "./loose.ts";
import { readRecords, type SentRecord } from "./records.ts";
import { insertInLots } from "./row-inserts.ts";
import { at, sideBySide } from "./side-by-side.ts";
import { redirected, SUCCESS } from "./status.ts";
import { readTablet } from "./tablets.ts";

/** The flag that only a client's aligned calls set. */
interface How {
  readonly isAligned?: boolean | undefined;
}

/** Writes rows, and counts them for monitoring. */
async function write(client: ClientConnection, how: How, rows: readonly SentRows[]) {
  const { calls } = client.options;
  const { session } = client;
  // A record with only nulls has nothing to write.
  if (rows.length === 0) return { result: undefined, refused: [] };
  const sinceMs = calls.nowMs;
  const outcome = await session.insertColumns(rows, how.isAligned);
  calls.inserted(sinceMs, outcome.result?.affected ?? 0);
  if (outcome.refused.length > 0) calls.failed(partlyRefused(outcome.refused));
  return outcome;
}

/** Returns the address for the next write, if that is another node. */
function redirectOf(client: ClientConnection, result: Written | undefined) {
  if (result?.redirect === undefined || client.options.redirects === false) return undefined;
  const { addressOf, sessions } = client.options.serving();
  const address = addressOf(result.redirect);
  if (address === undefined) return undefined;
  return sessions.otherMachines.mayRedirect(client.session.principal, address.host) ? address : undefined;
}

/** Writes rows of one device. */
async function writeOne(client: ClientConnection, how: How, rows: readonly SentRows[]): Promise<Status> {
  const { result, refused } = await write(client, how, rows);
  return refused.length > 0 ? client.statuses.of(partlyRefused(refused)) : redirected(redirectOf(client, result));
}

/** Writes a request that has a separate status for each part. */
async function writeMany(
  client: ClientConnection,
  how: How,
  rows: readonly SentRows[],
  parts: number,
): Promise<Status> {
  const { refused } = await write(client, how, rows);
  if (refused.length === 0) return SUCCESS;
  return client.statuses.ofParts(
    Array.from({ length: parts }, (_, part) => {
      const own = refused.filter((series) => series.parts.has(part));
      return own.length === 0 ? SUCCESS : client.statuses.of(partlyRefused(own));
    }),
  );
}

async function writeRecords(client: ClientConnection, how: How, records: readonly SentRecord[]): Promise<Status> {
  return writeMany(client, how, await readRecords(client.options.clock, records), records.length);
}

interface TextRecord {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly values: readonly string[];
  readonly time: bigint;
}

/** Writes rows whose values are sent as text. */
async function writeTexts(client: ClientConnection, how: How, records: readonly TextRecord[]): Promise<Status> {
  const { session, statuses } = client;
  for (const { measurements, values } of records) sideBySide(measurements, values);
  const read = (text: string) => looseValue(text) ?? session.textValue(text);
  const parts = records.map(({ values, ...row }) => [{ ...row, values: values.map(read) }]);
  const outcomes = await insertInLots(client, parts, how.isAligned);
  const [first] = outcomes;
  return outcomes.length === 1 && first !== undefined ? first : statuses.ofParts(outcomes);
}

/** The parallel lists of a request, with one item per row. */
interface RowLists<Values> {
  readonly measurements: readonly (readonly string[])[];
  readonly values: readonly Values[];
  readonly times: readonly bigint[];
}

function rowsOfDevices<Values>(
  { session }: ClientConnection,
  { devices, measurements, values, times }: RowLists<Values> & { readonly devices: readonly string[] },
) {
  return sideBySide(devices, measurements, values, times).map((i) => ({
    ...session.ownNames(at(devices, i), at(measurements, i)),
    values: at(values, i),
    time: at(times, i),
  }));
}

function rowsOfDevice<Values>(client: ClientConnection, lists: RowLists<Values> & { readonly device: string }) {
  return rowsOfDevices(client, { ...lists, devices: lists.times.map(() => lists.device) });
}

export const insertCalls = {
  insertRecord: async ({ request }, client) => {
    const { device, measurements, values, time } = request;
    const record = { ...client.session.ownNames(device, measurements), values, time };
    return writeOne(client, request, await readRecords(client.options.clock, [record]));
  },
  insertRecords: ({ request }, client) => writeRecords(client, request, rowsOfDevices(client, request)),
  insertRecordsOfOneDevice: ({ request }, client) => writeRecords(client, request, rowsOfDevice(client, request)),
  insertStringRecord: ({ request: { device, measurements, values, time, isAligned } }, client) =>
    writeTexts(client, { isAligned }, [{ ...client.session.ownNames(device, measurements), values, time }]),
  insertStringRecords: ({ request }, client) => writeTexts(client, request, rowsOfDevices(client, request)),
  insertStringRecordsOfOneDevice: ({ request }, client) => writeTexts(client, request, rowsOfDevice(client, request)),
  insertTablet: ({ request }, client) => {
    if (request.isTable === true) throw new RingtideError("UNSUPPORTED", "the table model is not supported");
    const { device, measurements, types, rows, times, values } = request;
    const sent = { ...client.session.ownNames(device, measurements), types, rows, times, values };
    const { maxMessageBytes } = client.options;
    const tablet = request.isCompressed ? decompressTablet({ ...request, ...sent }, maxMessageBytes) : sent;
    return writeOne(client, request, [{ ...readTablet(tablet), parts: [0] }]);
  },
  insertTablets: ({ request }, client) => {
    const { devices, measurements, values, times, types, rows } = request;
    const tablets = sideBySide(devices, measurements, values, times, types, rows).map((i) => {
      const tablet = readTablet({
        ...client.session.ownNames(at(devices, i), at(measurements, i)),
        values: at(values, i),
        times: at(times, i),
        types: at(types, i),
        rows: at(rows, i),
      });
      return { ...tablet, parts: [i] };
    });
    return writeMany(client, request, tablets, tablets.length);
  },
  testInsertRecord: () => SUCCESS,
  testInsertStringRecord: () => SUCCESS,
  testInsertRecords: () => SUCCESS,
  testInsertStringRecords: () => SUCCESS,
  testInsertRecordsOfOneDevice: () => SUCCESS,
  testInsertTablet: () => SUCCESS,
  testInsertTablets: () => SUCCESS,
} satisfies Partial<Calls>;
