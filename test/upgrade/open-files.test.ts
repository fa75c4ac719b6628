import { existsSync, readdirSync } from "node:fs";
import { connect, type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { filesEverywhere, NO_TIMEOUTS } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** More than the 32 data files that keep a descriptor under a limit of 256. */
const FILES = 40;

async function remarksAt({ rpc }: NodeProcess): Promise<string[]> {
  const { remarks = [] } = await operate<DoctorReport>(parseAddress(rpc), { do: "doctor" });
  return remarks.map(({ remark }) => remark);
}

it.runIf(process.platform === "linux")(
  "a node with a low open file limit works beside 0.5.0, and returns to it after a crash",
  async () => {
    const { nodes } = await releasedNodes("f7d665ff");
    const [upgraded, released] = nodes as [NodeProcess, NodeProcess];
    const args = ["--compaction_files", "1000"];
    await Promise.all(nodes.map((node) => node.startAs("released", args)));
    const session = await connect({ addresses: [upgraded.rpc], ...NO_TIMEOUTS });
    onTestFinished(() => session.close());
    for (let time = 0; time < FILES; time++) {
      await session.execute(`INSERT INTO root.a.d(time, s) VALUES (${time}, 1)`);
      await session.execute("FLUSH");
    }
    await filesEverywhere([released.rpc]);

    await upgraded.stop();
    upgraded.startWith({ args, command: ["sh", "-c", 'ulimit -n 256 && exec "$@"', "sh"] });
    await upgraded.prints("ready: clients on");
    expect(await remarksAt(upgraded)).toContain("open-file-limit-low");
    expect(await remarksAt(released)).not.toContain("open-file-limit-low");

    await Promise.all(nodes.map((node) => node.kill()));
    const links = `${upgraded.dataDirectory}/backup-links/open-files`;
    expect(readdirSync(links)).not.toEqual([]);
    await Promise.all(nodes.map((node) => node.startAs("released", args)));
    expect(await (await session.execute("SELECT s FROM root.a.d")).toArray()).toHaveLength(FILES);
    expect(upgraded.output).not.toContain("damaged");
    expect(existsSync(links)).toBe(false);
  },
);
