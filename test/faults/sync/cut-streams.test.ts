import { addressOf, killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import type { ImportItem } from "@ringtide/engine";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { greet, rowsOf, Sender, syncConnection } from "../../support/sync-client.ts";

const RANGES = amount(25, 400);
const DEVICES = Array.from({ length: 8 }, (_, i) => `root.cut.d${i}`);
const SERIES = ["a", "b"];
const TIMES = 40;
const ROWS = 2 ** 33;
const FEED = 7;

let state: LocalClusterState;
let session: Session;
beforeAll(async () => {
  state = await startTestCluster();
  session = await connect({ addresses: state.nodes.map(({ rpc }) => rpc) });
  for (const { sync = "" } of state.nodes) {
    const connection = syncConnection(addressOf(sync));
    await greet(connection, { feed: FEED });
    connection.close();
  }
});
afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
});

type Points = Map<string, number>;

/** The rows of a device at the source, before they are divided into blocks. */
type Rows = ReadonlyMap<number, readonly (number | null)[]>;

interface Range {
  readonly deletions: readonly Extract<ImportItem, { kind: "deletion" }>[];
  readonly rows: ReadonlyMap<string, Rows>;
}

const random = new SeededRandom(SEED);
let written = 0;

function makeRange(): Range {
  const deletions = Array.from({ length: random.below(3) }, (_, i): Range["deletions"][number] => {
    const [device, measurements] = [random.pick(DEVICES), [random.pick(SERIES)]];
    const from = random.below(TIMES);
    const times = { from: BigInt(from), to: BigInt(from + random.below(10)) };
    return { kind: "deletion", place: { major: 0, minor: i + 1 }, device, measurements, dropsSeries: false, ...times };
  });
  const rows = new Map<string, Rows>();
  for (const device of DEVICES) {
    if (random.chance(0.3)) continue;
    const times = new Set(Array.from({ length: 1 + random.below(15) }, () => random.below(TIMES)));
    const values = () => (random.chance(0.2) ? [null, ++written] : [++written, random.chance(0.5) ? ++written : null]);
    rows.set(device, new Map([...times].sort((a, b) => a - b).map((time) => [time, values()])));
  }
  return { deletions, rows };
}

function applyTo(points: Points, { deletions, rows }: Range): void {
  for (const { device, measurements, from, to } of deletions)
    for (let time = from; time <= to; time++) points.delete(`${device}.${measurements[0]} ${time}`);
  for (const [device, ofDevice] of rows)
    for (const [time, values] of ofDevice)
      values.forEach((value, i) => {
        if (value !== null) points.set(`${device}.${SERIES[i]} ${time}`, value);
      });
}

/** Returns the items of the range, with each device's rows divided into blocks at random. */
function itemsOf({ deletions, rows }: Range): readonly ImportItem[] {
  const blocks = [...rows].flatMap(([device, ofDevice]) => {
    const all = [...ofDevice];
    const items: ImportItem[] = [];
    while (all.length > 0) {
      const some = all.splice(0, 1 + random.below(8));
      const column = (i: number) => ["DOUBLE", some.map(([, values]) => values[i] ?? null)] as const;
      const place = { major: ROWS + DEVICES.indexOf(device), minor: items.length + 1 };
      items.push(
        rowsOf(
          place,
          device,
          some.map(([time]) => BigInt(time)),
          { a: column(0), b: column(1) },
        ),
      );
    }
    return items;
  });
  return [...deletions, ...blocks];
}

/** Groups items into chunks of random size, each with items of one kind. */
function chunksOf(items: readonly ImportItem[]): readonly (readonly ImportItem[])[] {
  const chunks: ImportItem[][] = [];
  for (const item of items) {
    const last = chunks.at(-1);
    if (last !== undefined && last[0]?.kind === item.kind && random.chance(0.6)) last.push(item);
    else chunks.push([item]);
  }
  return chunks;
}

interface Sending {
  readonly feedPosition: { readonly index: number; readonly name: number };
  readonly done: { readonly index: number; readonly name: number } | null;
  readonly cut: number;
}

/** Sends the items, and may disconnect at any point. Returns the number of acknowledged items and of new rows. */
async function send({ feedPosition, done, cut }: Sending, items: readonly ImportItem[], mayBreak: boolean) {
  const connection = syncConnection(addressOf(random.pick(state.nodes).sync ?? ""));
  const sender = new Sender(connection);
  const begun = sender.range({ feed: FEED, group: 3, done, end: feedPosition, cut });
  const answers = chunksOf(items).map((chunk) => ({ count: chunk.length, answer: sender.items(chunk) }));
  const breaksAfter = mayBreak && random.chance(0.6) ? random.below(answers.length + 1) : answers.length;
  let acknowledged = 0;
  let affected = 0;
  try {
    expect((await begun).error).toBeNull();
    for (const { count, answer } of answers.slice(0, breaksAfter)) {
      const { error, affected: some } = await answer;
      if (error !== null) break;
      acknowledged += count;
      affected += some;
    }
  } catch (error) {
    // The node was killed. The next attempt picks a node again.
    expect(error).toMatchObject({ code: expect.stringMatching(/^NET_/) as string });
  }
  connection.close();
  return { acknowledged, affected };
}

async function pointsThere(): Promise<Points> {
  const points: Points = new Map();
  for (const device of DEVICES) {
    const result = await session.execute(`SELECT a, b FROM ${device}`, { consistency: "strong" });
    for (const { time, values } of await result.toArray())
      values.forEach((value, i) => {
        if (value !== null) points.set(`${device}.${SERIES[i]} ${time}`, Number(value));
      });
  }
  return points;
}

it(`stores every row once, however often sync clients disconnect and resend (SEED=${SEED})`, async () => {
  const expected: Points = new Map();
  let done: Sending["done"] = null;
  let killed: Promise<unknown> = Promise.resolve();
  for (let r = 1; r <= RANGES; r++) {
    const range = makeRange();
    const feedPosition = { index: r * 10, name: 1 + random.below(1e9) };
    let cut = 1;
    let items = itemsOf(range);
    if (r % 10 === 0) {
      const node = 1 + random.below(state.nodes.length);
      killed = killNode(state.directory, node).then(() => restartNode(state.directory, node));
    }
    for (let from = 0, tries = 0; from < items.length || tries === 0; tries++) {
      if (from < items.length && random.chance(0.3)) {
        // Another source replica divides the blocks differently, so the partly sent device starts from scratch.
        const major = items[from]?.place.major ?? 0;
        cut++;
        items = itemsOf(range);
        from = items.findIndex(({ place }) => place.major === major);
      }
      from = Math.max(0, from - random.below(4));
      from += (await send({ feedPosition, done, cut }, items.slice(from), true)).acknowledged;
    }
    await killed;
    applyTo(expected, range);
    // A change made directly in the target cluster survives when the sync client resends the range.
    const point = `${random.pick(DEVICES)}.a ${random.below(TIMES)}`;
    const [path = "", time] = point.split(" ");
    // In the first ranges, the series may not exist yet, and DELETE would fail.
    if (random.chance(0.5) && expected.keys().some((key) => key.startsWith(`${path} `))) {
      expected.delete(point);
      await session.execute(`DELETE FROM ${path} WHERE time = ${time}`);
    } else {
      expected.set(point, -r);
      await session.execute(`INSERT INTO ${path.slice(0, -2)}(time, a) VALUES (${time}, ${-r}.0)`);
    }
    // If the block boundaries have changed, the group cannot tell whether it has all of the last device.
    const again = cut === 1 ? items.slice(random.below(items.length + 1)) : [];
    expect((await send({ feedPosition, done, cut }, again, false)).affected).toBe(0);
    done = feedPosition;
    if (r % 5 === 0 || r === RANGES) expect(await pointsThere()).toEqual(expected);
  }
});
