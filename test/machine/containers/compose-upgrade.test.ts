import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { connect, operate, parseAddress } from "@ringtide/client";
import { parseFlags } from "@ringtide/common";
import { expect, it, onTestFinished } from "vitest";
import { canTest } from "../../robustness/support/capabilities.ts";
import { Namespaces } from "../../robustness/support/namespaces.ts";
import { createNodes, type NodeProcess } from "../../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import { SERVICES } from "../../support/compose-file.ts";
import { portsFor } from "../../support/ports.ts";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";
import { ReleasedPrograms } from "../../upgrade/support/released-programs.ts";
import { PREVIOUS } from "../../upgrade/support/releases.ts";

/* Runs the flags of the Compose file without a container engine. Network namespaces stand in for the containers. */

const READY = "ready: clients on";
const ROOT = { user: "root", password: "the password of root" } as const;

type Login = typeof ROOT;

async function findingsAt({ rpc }: NodeProcess, login?: Login): Promise<string[]> {
  const { problems, remarks = [] } = await operate(parseAddress(rpc), { do: "doctor" }, login);
  return [...problems.map(({ problem }) => problem), ...remarks.map(({ remark }) => remark)];
}

async function query({ rpc }: NodeProcess, sql: string, login?: Login): Promise<unknown[]> {
  const session = await connect({ addresses: [rpc], ...login, ...NO_TIMEOUTS });
  try {
    return (await (await session.execute(sql)).toArray()).map(({ values }) => values[0]);
  } finally {
    await session.close();
  }
}

it.runIf(canTest("the upgrade of a Compose cluster", "namespaces"))(
  "a Compose cluster of the previous release adopts the shared secret, needs a password, and admits a fourth node",
  async () => {
    const directory = temporaryDirectory();
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const released = new ReleasedPrograms(PREVIOUS.commit);
    onTestFinished(() => released.remove());
    const network = new Namespaces();
    onTestFinished(() => network.close());
    const ports = await portsFor(4);
    await network.open(ports);
    const settings = () => ({ c: released.conf, bind_address: "0.0.0.0" });
    const nodes = createNodes({ program: "server", released, directory, ports, network, seeds: 3, settings });
    onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.kill()))));
    const [first, second, third, fourth] = nodes as [NodeProcess, NodeProcess, NodeProcess, NodeProcess];
    const seeds = [first, second, third];
    await Promise.all(seeds.map((node) => node.startAs("released", ["--http_needs_password", "false"])));
    await query(first, "INSERT INTO root.home.kitchen(time, temperature) VALUES (1, 21.5)");

    const { internal_secret_file } = parseFlags(SERVICES.node1.command.slice(1));
    const file = `${directory}/${internal_secret_file}`;
    const start = (node: NodeProcess): Promise<void> => {
      node.startWith({ settings: { internal_secret_file: file } });
      return node.prints(READY);
    };
    mkdirSync(`${directory}/secret`);
    await runScript("secret.sh", SERVICES.secret.command.slice(1), { cwd: directory });
    await first.stop();
    await start(first);
    await expect.poll(() => findingsAt(first)).toContain("no-secret");
    // `docker compose up` replaces its containers together.
    await Promise.all([second, third].map((node) => node.stop()));
    await Promise.all([second, third].map(start));

    const shared = readFileSync(file, "utf8");
    await expect.poll(async () => (await runScript("secret.sh", ["--data", third.dataDirectory])).out).toBe(shared);
    await expect.poll(() => findingsAt(first).catch(String)).toContain("ringtide set-root-password");
    const inContainer = { through: network.commandOf(1), env: { RINGTIDE_NEW_PASSWORD: ROOT.password } };
    const { code, err } = await runScript("set-root-password.sh", ["--data", first.dataDirectory], inContainer);
    expect(code, err).toBe(0);
    await expect.poll(async () => (await findingsAt(first, ROOT)).join()).not.toMatch(/secret|cluster-open/);
    await start(fourth);
    expect(await query(fourth, "SELECT temperature FROM root.home.kitchen", ROOT)).toEqual([21.5]);
  },
);
