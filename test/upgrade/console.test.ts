import { type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { VERSION } from "@ringtide/common";
import type { ConsoleCluster } from "@ringtide/proto";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

it(`the console reports on a cluster that is upgraded from ${PREVIOUS.number}`, async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  const [first, second] = nodes as [NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await first.stop();
  await first.startAs("today");
  const report = (name: string) => async () =>
    (await fetch(`http://${first.http}/console/${name}`, { headers: { "ringtide-console": "1" } })).json();

  await expect.poll(report("history")).toMatchObject({ missingNodes: [] });
  await expect.poll(report("cluster")).toMatchObject({
    nodes: [{ state: "up", release: VERSION }, { state: "up" }, { state: "up" }],
  });
  await expect.poll(report("tasks")).toMatchObject({ job: { state: "none" }, continuousQueries: [] });
  await expect.poll(report("protocols")).toMatchObject({ silentNodes: [] });
  await expect.poll(report("queries")).toMatchObject({ notes: [] });
  await expect.poll(report("usage")).toMatchObject({ storageGroups: [], notes: [] });

  const namesOf = ({ problems }: DoctorReport) => problems.map(({ problem }) => problem);
  const ofReleased = async () => namesOf(await operate<DoctorReport>(parseAddress(second.rpc), { do: "doctor" }));
  const ofConsole = async () => namesOf((await report("cluster")()) as ConsoleCluster);
  const pause = () => operate(parseAddress(second.rpc), { do: "pause", isPaused: true });
  await expect.poll(pause).toBeDefined();
  for (const names of [ofReleased, ofConsole]) await expect.poll(names).toContain("moves-paused");
});
