import { readFileSync, rmSync } from "node:fs";
import { type LocalClusterState, startCluster, stopCluster } from "@ringtide/cli";
import { type Session, tabletFromArrays } from "@ringtide/client";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { describe, it } from "vitest";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { caughtUp, endTestCluster, rpcAddresses } from "../support/cluster.ts";
import { portsFor } from "../support/ports.ts";
import { allTypes } from "./dataset/odd.ts";
import { checkRegular } from "./dataset/read.ts";
import { type Answer, plain, sameAgain } from "./support/answers.ts";
import { compactIntoPacks, fileFormatsIn } from "./support/file-formats.ts";
import { isBefore } from "./support/releases.ts";
import { useStoredSchema } from "./support/stored-schema.ts";
import { copyOf, MAX_NODES, releasedDirectories } from "./support/versions.ts";

/** Timestamps that no released directory uses. */
const NEW_TIMES = Array.from({ length: 50 }, (_, i) => 5000 + i);
const GROWING = ["root.made.d1", "root.tail.d3"];
/** More than the devices that the test writes to. */
const MOST_CHANGED = 5;

const all = releasedDirectories();

/** Current nodes on a released directory, with one pinned session per node. */
class Opened {
  readonly #directory: string;
  #state: LocalClusterState | undefined;
  sessions: Session[] = [];

  constructor(directory: string) {
    this.#directory = directory;
  }

  async start(): Promise<void> {
    const asItWasMade = { nodes: undefined, replicas: undefined, basePort: undefined, flags: {} };
    this.#state = await startCluster({ directory: this.#directory, ...asItWasMade });
    const addresses = rpcAddresses(this.#state);
    await caughtUp(addresses);
    this.sessions = await Promise.all(addresses.map((address) => connectPinned(address, HANG_LIMIT_MS)));
  }

  async stop(): Promise<void> {
    await Promise.all(this.sessions.splice(0).map((session) => session.close()));
    await stopCluster(this.#directory);
  }

  async end(): Promise<void> {
    await Promise.all(this.sessions.map((session) => session.close()));
    await endTestCluster(this.#state);
  }
}

/** The expected result for a device after `allTypes(device, NEW_TIMES)` is written to it. */
function grown(answer: Answer, device: string): Answer {
  const { columns } = allTypes(device, NEW_TIMES);
  const values = answer.columns.map((name) => columns.find((column) => name.startsWith(`${device}.${column.name} `)));
  const added = NEW_TIMES.map((time, row) => [time, ...values.map((column) => plain(column?.values[row]))]);
  // A row without values is not stored.
  const rows = [...answer.rows, ...added.filter(([, ...of]) => of.some((value) => value !== null))];
  return { ...answer, rows: rows.sort((a, b) => Number(a[0]) - Number(b[0])) };
}

function withNewRows(answers: readonly Answer[]): Answer[] {
  const devices = answers.filter(({ statement }) => statement.startsWith("SELECT * FROM"));
  return devices.map((answer) => {
    const device = answer.statement.replace("SELECT * FROM ", "");
    return GROWING.includes(device) ? grown(answer, device) : answer;
  });
}

it.for(all)("a copy of $name uses none of its original ports", async (released, { expect, onTestFinished }) => {
  const ports = await portsFor(MAX_NODES);
  const directory = copyOf(released, ports);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const named = readFileSync(`${directory}/cluster.json`, "utf8").matchAll(/127\.0\.0\.1:(\d+)/g);
  const chosen = ports.flatMap((node) => [...Object.values(node), node.rpc + 1]);
  expect(chosen).toEqual(expect.arrayContaining(Array.from(named, ([, port]) => Number(port))));
});

// Not concurrent: several of these clusters take most of the CPU time from the file that runs beside this one.
describe("the data directory", () => {
  it.for(all)(
    "$name opens with every row, and supports writes, deletions, flushes, compactions and restarts",
    async (released, context) => {
      const { expect, onTestFinished } = context;
      const { name, answers } = released;
      const directory = copyOf(released, await portsFor(MAX_NODES, context));
      const opened = new Opened(directory);
      onTestFinished(() => opened.end());
      const hasRegular = answers.some(({ rows }) => rows.some(([first]) => first === "root.plant"));
      /** Compares all data, at the leaders and in every replica. */
      const compare = async (expected: readonly Answer[]) => {
        for (const session of opened.sessions) {
          for (const consistency of ["strong", "weak"] as const)
            expect(await sameAgain(session, expected, { consistency }), consistency).toEqual(expected);
          if (hasRegular) expect(await checkRegular(session)).toBe(1_000_000);
        }
      };
      const stored = await fileFormatsIn(directory);
      const hasPacks = !isBefore(released.release, "0.4.0");
      expect(stored.versions).toEqual([hasPacks ? 3 : 2]);
      expect(stored.members > 0).toBe(hasPacks);
      await opened.start();
      await compare(answers);

      const [session] = opened.sessions as [Session];
      for (const device of GROWING) await session.insert(tabletFromArrays(allTypes(device, NEW_TIMES)));
      const expected = withNewRows(answers);
      expect(await sameAgain(session, expected)).toEqual(expected);

      if (answers.some(({ statement }) => statement === "SHOW SCHEMA TEMPLATES")) await useStoredSchema(session);
      await session.execute("DELETE FROM root.made.d1.* WHERE time >= 10 AND time < 90");
      await session.execute("DELETE TIMESERIES root.changed.d.kept");
      const changed = await sameAgain(session, answers);
      const members = await compactIntoPacks(session, directory);
      expect(members, "devices that only the release wrote to are in packs too").toBeGreaterThan(MOST_CHANGED);
      await opened.stop();
      await opened.start();
      await compare(changed);
      const rows = answers.reduce((sum, answer) => sum + answer.rows.length, 0);
      console.log(
        `${name}: ${opened.sessions.length} nodes gave the same ${answers.length} answers with ${rows} rows` +
          `${hasRegular ? ", and a million regular points" : ""}, before and after changes, FULL MERGE (${members} devices in packs) and a restart`,
      );
    },
  );
});
