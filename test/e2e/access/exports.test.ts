import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type OperatorCommand, operate } from "@ringtide/client";
import { asRingtideError, PRIVILEGES } from "@ringtide/common";
import type { ExportsReport } from "@ringtide/proto";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { compareWithManual } from "../../support/manual-table.ts";
import { type Call, privilegeTable } from "./privilege-table.ts";

/** Tries every call of synctool-helper and SyncTool with different privileges, for a table in the manual. */

const MARKS = [
  "<!-- begin of the table of privileges for exports: test/e2e/access writes it -->",
  "<!-- end of the table of privileges for exports -->",
] as const;
const PASSWORD = "secret";
/** Each user has these, plus all privileges not named here except MAINTAIN, which would imply MONITOR. */
const USERS: Readonly<Record<string, readonly string[]>> = {
  nobody: [],
  exports: ["EXPORT ON root"],
  reads: ["READ_TIMESERIES ON root"],
  monitors: ["MONITOR ON root"],
  path: ["EXPORT ON root", "READ_TIMESERIES ON root.a"],
  everything: ["EXPORT ON root", "READ_TIMESERIES ON root"],
};
/** The manual's text for each set of users who are allowed to make a call. */
const WORDS: Readonly<Record<string, string>> = {
  "path,everything": "`EXPORT`, and `READ_TIMESERIES` on the path",
  everything: "`EXPORT`, and `READ_TIMESERIES` on `root`",
  "exports,monitors,path,everything": "`MONITOR`, or `EXPORT` for tasks on paths the user may read",
};

const order = { path: "root.a.**", destination: "s3://lake" };
const tool = { id: 1, address: "a:1", startedMs: 1, role: "stopped", defaultStore: "file://" } as const;
const CALLS: readonly (readonly [string, OperatorCommand])[] = [
  ["`ringtide export create`", { do: "createExport", mode: "FULL", ...order }],
  ["`retry`", { do: "retryExport", ...order }],
  ["`delete`", { do: "deleteExport", ...order }],
  ["the `/status` pages, `ringtide export status`, `tool-status`, `collectors`", { do: "exports" }],
  ["`history`", { do: "exportHistory" }],
  ["running a SyncTool", { do: "exportTurn", token: "t", tool: { ...tool, destinations: [], tasks: [] } }],
  ["running a SyncTool", { do: "finishExport", id: 1 }],
  ["running a SyncTool", { do: "renewExport", id: 1, feed: 1 }],
];

let state: LocalClusterState | undefined;
const ask = <T>(user: string, command: OperatorCommand) =>
  operate<T>(addressOf(state?.nodes[0]?.rpc ?? ""), command, { user, password: PASSWORD });

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  const root = await connect({ addresses: [state.nodes[0]?.rpc ?? ""], user: "root", password: "root" });
  const others = PRIVILEGES.filter((name) => !["EXPORT", "READ_TIMESERIES", "MONITOR", "MAINTAIN"].includes(name));
  for (const [user, grants] of Object.entries(USERS)) {
    await root.execute(`CREATE USER ${user} '${PASSWORD}'`);
    for (const grant of [`${others.join(", ")} ON root`, ...grants])
      await root.execute(`GRANT USER ${user} PRIVILEGES ${grant}`);
  }
  await root.close();
});
afterAll(() => endTestCluster(state));

it("exports need the privileges that the manual names, and no others", async () => {
  const rows: Call[] = [];
  for (const [what, command] of CALLS) {
    const allowed: string[] = [];
    for (const user of Object.keys(USERS)) {
      const code = await ask(user, command).then(
        () => "",
        (error) => asRingtideError(error).code,
      );
      expect(["", "NO_PERMISSION", "EXPORT_REFUSED", "EXPORT_NOT_FOUND"]).toContain(code);
      if (code !== "NO_PERMISSION") allowed.push(user);
    }
    rows.push([what, WORDS[allowed.join()] ?? allowed.join()]);
  }
  compareWithManual("users.md", MARKS, privilegeTable(rows));
});

it("a user with EXPORT but not MONITOR sees only the tasks on readable paths", async () => {
  for (const path of ["root.a.d", "root.b"])
    await ask("everything", { do: "createExport", mode: "FULL", ...order, path });
  const paths = async (user: string) =>
    (await ask<ExportsReport>(user, { do: "exports" })).tasks.map(({ path }) => path);
  expect([await paths("exports"), await paths("path"), await paths("monitors")]).toEqual([
    [],
    ["root.a.d"],
    ["root.a.d", "root.b"],
  ]);
});
