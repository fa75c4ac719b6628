import { readdirSync } from "node:fs";
import { type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { VERSION } from "@ringtide/common";
import type { ConsoleCluster } from "@ringtide/proto";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { isBefore } from "./support/releases.ts";
import { VERSIONS } from "./support/versions.ts";

it.each(readdirSync(VERSIONS))("the console reports on a cluster that is upgraded from version %s", async (version) => {
  const { programs, nodes } = await releasedNodes(version);
  const [first, second, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today");
  };
  const report = (name: string) => async () =>
    (await fetch(`http://${first.http}/console/${name}`, { headers: { "ringtide-console": "1" } })).json();
  const lacksReports = isBefore(programs.release, "0.4.0");

  await upgrade(first);
  await expect.poll(report("history")).toMatchObject({ missingNodes: lacksReports ? [2, 3] : [] });
  await expect.poll(report("cluster")).toMatchObject({
    nodes: [{ state: "up", release: VERSION }, { state: "up" }, { state: "up" }],
  });
  await expect.poll(report("tasks")).toMatchObject({ job: { state: "none" }, continuousQueries: [] });
  await expect.poll(report("protocols")).toMatchObject({ silentNodes: [] });
  await expect
    .poll(report("queries"))
    .toMatchObject({ notes: lacksReports ? [expect.any(String), expect.any(String)] : [] });
  await expect
    .poll(report("usage"))
    .toMatchObject(lacksReports ? { error: { code: "UNSUPPORTED" } } : { storageGroups: [], notes: [] });
  if (!isBefore(programs.release, "0.2.0")) {
    const namesOf = ({ problems }: DoctorReport) => problems.map(({ problem }) => problem);
    const ofReleased = async () => namesOf(await operate<DoctorReport>(parseAddress(second.rpc), { do: "doctor" }));
    const ofConsole = async () => namesOf((await report("cluster")()) as ConsoleCluster);
    const pause = () => operate(parseAddress(second.rpc), { do: "pause", isPaused: true });
    await expect.poll(pause).toBeDefined();
    for (const names of [ofReleased, ofConsole]) await expect.poll(names).toContain("moves-paused");
  }
  for (const { output } of [second, third]) expect(output, "the unknown call is not logged").not.toContain("History");

  await upgrade(second);
  await expect.poll(report("history")).toMatchObject({ missingNodes: lacksReports ? [3] : [] });
});
