import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { markdownTable, PRIVILEGES } from "@ringtide/common";
import type { ImportItem } from "@ringtide/engine";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { compareWithManual } from "../../support/manual-table.ts";
import { greet, rowsOf, Sender, sumsOf, syncConnection } from "../../support/sync-client.ts";

/** Tries every action of a sync client with each privilege missing in turn. The result is a table in the manual. */

const PASSWORD = "secret";
const BEGIN = "<!-- begin of the table of a sender's privileges: test/e2e/access writes it -->";
const END = "<!-- end of the table -->";

let state: LocalClusterState | undefined;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  const root = await connect({ addresses: [state.nodes[0]?.rpc ?? ""], user: "root", password: "root" });
  for (const missing of PRIVILEGES) {
    await root.execute(`CREATE USER no_${missing} '${PASSWORD}'`);
    const others = PRIVILEGES.filter((privilege) => privilege !== missing);
    await root.execute(`GRANT USER no_${missing} PRIVILEGES ${others.join(", ")} ON root`);
  }
  await root.close();
});

afterAll(() => endTestCluster(state));

type Connection = ReturnType<typeof syncConnection>;

const place = { major: 0, minor: 1 };
const [device, measurements] = ["root.f7.d", ["s"]];
const DELETION: ImportItem = { kind: "deletion", place, device, measurements, dropsSeries: false, from: 0n, to: 1n };
let feeds = 0;

async function send(connection: Connection, item: ImportItem): Promise<void> {
  const of = { feed: ++feeds, targetPath: "root.f7" };
  await greet(connection, of);
  const sender = new Sender(connection);
  const range = { ...of, end: { index: 5, name: 1 } };
  const [, { error }] = await Promise.all([sender.range(range), sender.items([item])]);
  sender.end();
  if (error !== null) throw Object.assign(new Error(error.message), { code: error.code });
}

const ACTIONS: Readonly<Record<string, (connection: Connection) => Promise<unknown>>> = {
  "connect to the target": (connection) => greet(connection, { feed: ++feeds, targetPath: "root.f7" }),
  "sync a database that is new to the target": (connection) =>
    greet(connection, { feed: ++feeds, storageGroups: [`root.new${feeds}`] }),
  "send rows and series": (connection) => send(connection, rowsOf(place, device, [1n], { s: ["DOUBLE", [1]] })),
  "send deletions, unless `sync_deletes` is false": (connection) => send(connection, DELETION),
  "`--verify`": (connection) => sumsOf(connection, { targetPath: "root.f7", path: "root.f7" }),
};

it("a sync client needs the privileges that the manual names, and no others", async () => {
  const refusing = new Map(Object.keys(ACTIONS).map((action) => [action, [] as string[]]));
  for (const privilege of PRIVILEGES) {
    const connection = syncConnection(addressOf(state?.nodes[0]?.sync ?? ""), `no_${privilege}`, PASSWORD);
    for (const [action, act] of Object.entries(ACTIONS)) {
      try {
        await act(connection);
      } catch (error) {
        expect(error).toMatchObject({ code: "NO_PERMISSION" });
        refusing.get(action)?.push(`\`${privilege}\``);
      }
    }
    connection.close();
  }
  const rows = Array.from(refusing, ([action, privileges]) => [action, privileges.join(", ")]);
  compareWithManual("sync.md", [BEGIN, END], markdownTable(["to", "the user needs"], rows));
});
