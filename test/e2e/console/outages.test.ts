/** Nodes fail, return and join while the console is open. No test reloads the page. */
import { exec } from "node:child_process";
import { promisify } from "node:util";
import { addNode, addressOf, killNode, type LocalClusterState, removeNode, restartNode } from "@ringtide/cli";
import { connect, operate, tabletFromArrays } from "@ringtide/client";
import type { ConsoleCluster } from "@ringtide/proto";
import { checksSpeed, eventually } from "@ringtide/testkit/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { PROJECT } from "../../support/scripts.ts";
import { accessibilityProblems, consoleUrl, hasChromium, NODE_DOWN, openConsole, screenshot } from "./support.ts";
import { card, commandOf, goTo, rowsOf } from "./tables.ts";

let cluster: LocalClusterState;

/** Runs a command of the page as an operator would. */
const shell = (command: string) => promisify(exec)(command, { cwd: PROJECT });
const statesOf = async (page: Page) => (await rowsOf(page, "Nodes")).map((row) => row.split(" | ")[1]);
const problems = (page: Page) => card(page, /^\d+ problems?$/);
const DOWN = expect.stringMatching(/^down since (\S+ )*\d\d:\d\d:\d\d \([\d.]+ (s|min)\)$/);

describe.skipIf(!hasChromium)("the console of a cluster that changes", () => {
  beforeAll(async () => {
    // The moves then last for several of the page's polls.
    cluster = await startTestCluster({ flags: { snapshot_bytes_per_second: String(2 ** 20) } });
    const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
    const times = Array.from({ length: 100_000 }, (_, time) => time);
    const columns = [{ name: "s", type: "DOUBLE", values: times.map(Math.sin) }] as const;
    for (let device = 0; device < 24; device++)
      await session.insert(tabletFromArrays({ device: `root.big.d${device}`, times, columns }));
    await session.execute("FLUSH");
    await session.close();
  });
  afterAll(() => endTestCluster(cluster));

  it("says since when a node is silent, and shows the rest", async () => {
    const page = await openConsole(cluster, { fragment: "#/cluster" });
    await expect.poll(() => statesOf(page)).toEqual(["up", "up", "up"]);
    const { pid } = cluster.nodes[2] as LocalClusterState["nodes"][number];
    process.kill(pid, "SIGSTOP");
    onTestFinished(() => void process.kill(pid, "SIGCONT"));
    await expect.poll(() => statesOf(page)).toEqual(["up", "up", DOWN]);
    await expect
      .poll(() => rowsOf(page, "Groups"))
      .toEqual(Array(4).fill(expect.stringMatching(/ \| Node [12] \| .*node 3 down/)));
    await page.getByRole("link", { name: "See what to do" }).click();
    await page.getByText("The charts do not include node 3.").waitFor();
    await page.getByRole("cell", { name: "2,400,000" }).waitFor();
  });

  it("says without a click which node is down, and its command brings the node back", async () => {
    const page = await openConsole(cluster);
    await page.getByText("No problems. 3 of 3 nodes up").waitFor();
    await page.getByText("Writes survive the loss of 1 node").waitFor();
    await killNode(cluster.directory, 2);
    await problems(page)
      .getByText(/^Node 2 /)
      .waitFor();
    await page.getByText("2 of 3 nodes up").waitFor();
    await page.getByText("The loss of a node can stop writes").waitFor();
    await problems(page).getByText("2 of 3 replicas up to date").waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await shell(await commandOf(problems(page), "restart 2"));
    await page.getByText("No problems. 3 of 3 nodes up").waitFor();
  });

  it("says what to start when there is no majority, on every page", async () => {
    await killNode(cluster.directory, 2);
    await killNode(cluster.directory, 3);
    const page = await openConsole(cluster, { expectedErrors: [/status of 50[34] .*\/sql/] });
    await page.getByText("1 of 3 nodes up").waitFor();
    await problems(page)
      .getByText(/majority/)
      .first()
      .waitFor();
    const commands = await Promise.all([2, 3].map((node) => commandOf(problems(page), `restart ${node}`)));
    await goTo(page, "Cluster");
    await expect.poll(() => statesOf(page)).toEqual(["up", DOWN, DOWN]);
    await expect.poll(() => rowsOf(page, "Groups")).toEqual(Array(4).fill(expect.stringContaining("no leader")));
    expect(await accessibilityProblems(page)).toEqual([]);
    await goTo(page, "Tasks");
    await card(page, "Last backup").waitFor();
    await goTo(page, "Queries");
    await card(page, "Running").waitFor();
    await goTo(page, "Overview");
    for (const command of commands) await shell(command);
    await page.getByText("No problems. 3 of 3 nodes up").waitFor();
  });

  it("keeps the last state with its age when the serving node dies, links to the others, and continues", async () => {
    const page = await openConsole(cluster, { fragment: "#/cluster", expectedErrors: [NODE_DOWN, /status of 503/] });
    await expect.poll(() => statesOf(page)).toEqual(["up", "up", "up"]);
    await killNode(cluster.directory, 1);
    const banner = page.getByText("Node 1, which serves this page, does not respond.");
    await banner.waitFor();
    await page.getByText(/You see the state of .*\d\d:\d\d:\d\d, [\d.]+ (s|min) ago/).waitFor();
    // The last report may have missed a busy node.
    expect(await statesOf(page)).toEqual(["up", expect.any(String), expect.any(String)]);
    expect(await accessibilityProblems(page)).toEqual([]);
    const link = await page.getByRole("link", { name: "Continue on node 2" }).getAttribute("href");
    expect(link).toBe(consoleUrl(cluster, { node: 2, fragment: "#/cluster" }));
    const other = await page.context().newPage();
    await other.goto(link ?? "");
    await expect.poll(() => statesOf(other)).toEqual([DOWN, "up", "up"]);
    await restartNode(cluster.directory, 1);
    await banner.waitFor({ state: "detached" });
    await expect.poll(() => statesOf(other)).toEqual(["up", "up", "up"]);
  });

  it("shows a node that is added and the moves to it, which are no problem", async () => {
    const page = await openConsole(cluster, { fragment: "#/cluster" });
    await operate(addressOf(rpcAddresses(cluster)[0] ?? ""), { do: "pause", isPaused: true });
    const resume = await commandOf(card(page, "Moves"), "moves --resume");
    await shell(resume);
    await card(page, "Moves").waitFor({ state: "detached" });
    // The page's next report is taken just after the groups have split, when the new ones have no leader yet.
    const address = addressOf(rpcAddresses(cluster)[0] ?? "");
    const split = eventually(
      "the groups split",
      async () => (await operate(address, { do: "groups" })).groups.length > 3,
    );
    const reports: ConsoleCluster["problems"][] = [];
    await page.route("**/console/cluster", async (route) => {
      await split;
      const response = await route.fetch();
      reports.push(((await response.json()) as ConsoleCluster).problems);
      await route.fulfill({ response });
    });
    const adding = addNode(cluster.directory);
    await Promise.all([
      adding,
      card(page, "Moves").getByRole("progressbar", { name: "Data files on node 4" }).first().waitFor(),
    ]);
    await card(page, "Moves").waitFor({ state: "detached" });
    await expect.poll(() => statesOf(page)).toEqual(["up", "up", "up", "up"]);
    await page.getByRole("img", { name: "10,000 slots on 4 nodes" }).waitFor();
    expect((await rowsOf(page, "Groups")).slice(1)).toContainEqual(expect.stringContaining("node 4"));
    await page.unrouteAll({ behavior: "wait" });
    // A busy machine causes problems of its own.
    const isBusy = reports[0]?.some(({ problem }) => /^(node-(down|busy|slow)|disk-hangs)$/.test(problem));
    if (isBusy !== true) expect(reports[0]).toEqual([]);
    if (checksSpeed) expect(reports.flat()).toEqual([]);
  });

  it("offers a node that is down neither on Connect nor first after an outage", async () => {
    const page = await openConsole(cluster, {
      fragment: "#/connect?program=Telegraf",
      expectedErrors: [NODE_DOWN, /status of 503/],
    });
    const example = () => commandOf(card(page, "Connect a program"));
    const [first, second, third] = cluster.nodes.map(({ influx }) => `${influx}"`);
    await expect.poll(example).toContain(second);
    await killNode(cluster.directory, 2);
    onTestFinished(async () => void (await restartNode(cluster.directory, 2)));
    await expect.poll(example).not.toContain(second);
    await page.getByText("The examples leave out node 2 (down).").waitFor();
    await killNode(cluster.directory, 1);
    onTestFinished(async () => void (await restartNode(cluster.directory, 1)));
    await page.getByText("which serves this page").waitFor();
    expect(await page.getByRole("link", { name: / node \d/ }).allTextContents()).toEqual([
      "Continue on node 3",
      "Continue on node 4",
      "Try node 2, which was down",
    ]);
    expect(await example()).not.toContain(first);
    expect(await example()).toContain(third);
    await screenshot(page, "outage-connect");
  });

  it("does not promise that a removed node comes back", async () => {
    const page = await openConsole(cluster, {
      node: 4,
      fragment: "#/connect",
      expectedErrors: [NODE_DOWN, /status of 503/],
    });
    await card(page, "Connect a program").waitFor();
    // The removal waits for the moves, so that the page learns of it on a machine of any speed.
    const address = addressOf(rpcAddresses(cluster)[0] ?? "");
    await operate(address, { do: "pause", isPaused: true });
    await operate(address, { do: "remove", node: 4 });
    await page.waitForResponse("**/console/session");
    await page.waitForResponse("**/console/session");
    await operate(address, { do: "pause", isPaused: false });
    await removeNode(cluster.directory, 4);
    const banner = page.locator(".notice", { hasText: "which serves this page" });
    expect(await banner.textContent()).toContain(
      "was being removed from the cluster, and a removed node does not come back",
    );
    await screenshot(page, "outage-removed");
  });
});
