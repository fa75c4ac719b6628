/** The pages for operators, on a cluster that starts empty and whose nodes all respond. */
import { exec } from "node:child_process";
import { join } from "node:path";
import { isDeepStrictEqual, promisify } from "node:util";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, operate, type Session, tabletFromArrays } from "@ringtide/client";
import type { GroupsReport, ProtocolsReport } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, filesEverywhere, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { askToCopy, beginCopy } from "../../support/copy-client.ts";
import { PROJECT, runScript, temporaryDirectory } from "../../support/scripts.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";
import { send, UNCOMPRESSED, urlOf } from "../http/support.ts";
import { accessibilityProblems, hasChromium, openConsole, screenshot } from "./support.ts";
import { card, commandOf, goTo, rowsOf } from "./tables.ts";

const MARKUP = "<img src=x onerror=alert(1)>";
const ROWS = 50_000;

let cluster: LocalClusterState;
let session: Session;

const shell = async (command: string): Promise<string> => (await promisify(exec)(command, { cwd: PROJECT })).stdout;
const valuesOf = async (sql: string) => (await (await session.execute(sql)).toArray()).map(({ values }) => values);

async function nodetool(...args: readonly string[]): Promise<string> {
  const { code, out, err } = await runScript("nodetool.sh", ["-h", cluster.nodes[0]?.rpc ?? "", ...args]);
  expect({ code, err }).toEqual({ code: 0, err: "" });
  return out;
}

async function examplesOf(page: Page, program: string): Promise<string[]> {
  await page.getByRole("button", { name: program, exact: true }).click();
  await page.getByRole("button", { name: program, exact: true, pressed: true }).waitFor();
  return card(page, "Connect a program").locator("pre").allTextContents();
}

/** Starts a query whose result does not fit the buffers of a connection, so that it runs until it is read. */
async function startQuery(sql: string): Promise<void> {
  const response = await fetch(`${urlOf(cluster, "http", 1)}/sql`, {
    method: "POST",
    headers: UNCOMPRESSED,
    body: sql,
  });
  // The node may have closed the connection already.
  onTestFinished(async () => void (await Promise.allSettled([response.body?.cancel()])));
  expect(response.status).toBe(200);
}

describe.skipIf(!hasChromium)("the pages for operators", () => {
  beforeAll(async () => {
    cluster = await startTestCluster({ flags: { slow_query_ms: "1" } });
    session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  });
  afterAll(async () => {
    await session.close();
    await endTestCluster(cluster);
  });

  it("do not wait for a slow list of storage groups, and go on to Connect if it is empty", async () => {
    const page = await openConsole(cluster, { fragment: "#/cluster" });
    await page.route("**/sql?*", async (route) => {
      await page.getByRole("heading", { name: "Overview" }).waitFor();
      await route.continue();
    });
    await page.goto(urlOf(cluster));
    await page.getByRole("heading", { name: "Connect", exact: true }).waitFor();
  });

  it("open an empty cluster on Connect, whose examples work as they are copied", async () => {
    const page = await openConsole(cluster);
    await page.getByRole("heading", { name: "Connect", exact: true }).waitFor();
    await page.getByText("Nothing yet.").waitFor();
    const [write = "", read = ""] = await examplesOf(page, "curl");
    await shell(write);
    expect(await shell(read)).toMatch(/station:roof.temperature\r?\n.*,21.5/);
    const [program = ""] = await examplesOf(page, "Node.js");
    const node = promisify(exec)(`'${process.execPath}' --input-type=module`, { cwd: PROJECT });
    node.child.stdin?.end(program);
    expect((await node).stdout).toContain("temperature: 21.5");
    const [first] = cluster.nodes;
    const [iotdb, mqtt] = [addressOf(first?.iotdb ?? ""), addressOf(first?.mqtt ?? "")];
    for (const [name, address] of Object.entries({
      Telegraf: cluster.nodes.map(({ influx }) => `"http://${influx}"`).join(", "),
      Prometheus: `- url: http://${first?.http}/api/v1/write\n`,
      Grafana: `url: http://${first?.influx}\n`,
      MQTT: `-h ${mqtt.host} -p ${mqtt.port} `,
      Python: `Session("${iotdb.host}", ${iotdb.port}, `,
      psql: `ringtide tables -h "${first?.rpc},`,
      Java: `"jdbc:iotdb://${first?.iotdb}"`,
    }))
      await expect.poll(async () => (await examplesOf(page, name)).join("\n")).toContain(address);
    await page.goto(urlOf(cluster));
    await page.getByRole("heading", { name: "Overview" }).waitFor();
  });

  it("say what each protocol wrote and rejected, with a stranger's line as text", async () => {
    expect((await send(`${urlOf(cluster, "influx", 2)}/write?db=plant`, MARKUP)).status).toBe(400);
    const page = await openConsole(cluster, { fragment: "#/connect" });
    const reasons = () => rowsOf(page, "Rejections and adjustments");
    await expect
      .poll(reasons)
      .toEqual([expect.stringMatching(/^REQUEST_INVALID .*<img src=x .* \| 1 unreadable line \| .* on node 3$/)]);
    // A report leaves out a node that is busy for a second, and doctor lists that as a further problem.
    await expect
      .poll(async () => (JSON.parse(await nodetool("protocols", "--json")) as ProtocolsReport).protocols)
      .toMatchObject([{ protocol: "line", points: 1, refused: [{ count: 1 }] }]);
    await expect
      .poll(() => rowsOf(page, "Protocols"))
      .toContainEqual(
        expect.stringMatching(/^Line protocol \| 1 point \| 0 points and 1 unreadable line \| 0 \| 0 \| /),
      );
    await goTo(page, "Overview");
    const problems = card(page, /^\d+ problems?$/);
    await problems.getByText(MARKUP).waitFor();
    const command = await commandOf(problems, "protocols");
    await expect.poll(() => shell(command)).toContain("REQUEST_INVALID");
    expect(await page.locator("main img").count()).toBe(0);
  });

  it("count rejected points like written ones, and refused requests apart", async () => {
    const post = async (path: string, body: string, node = 0) =>
      (await send(`${urlOf(cluster, "http", node)}/${path}`, body)).status;
    const write = "write?db=plant&precision=ms";
    const insert = (values: string) => post("sql", `INSERT INTO root.plant.counted(time, a, b) VALUES ${values}`);
    expect([
      await post(write, "counted a=1,b=2"),
      await post(write, 'counted a="x",b="y",c=3', 1),
      await post(write, 'counted a="x"', 2),
      // Microseconds, so that both points of the line are rejected for their time.
      await post(write, `counted a=1,b=2 ${Date.now()}000`),
      await post("write?db=plant&precision=years", "counted a=1"),
      await insert("(now(), 1, 2)"),
      await insert("(now(), 'x', 'y'), (now() - 1s, 'x', 'y')"),
      await post("sql", "SELEC"),
    ]).toEqual([204, 400, 400, 400, 400, 200, 400, 400]);
    const page = await openConsole(cluster, { fragment: "#/connect" });
    await expect
      .poll(async () => (await rowsOf(page, "Protocols")).map((row) => row.split(" | ").slice(0, 4).join(" | ")))
      .toEqual(
        expect.arrayContaining([
          "Line protocol | 4 points | 5 points and 1 unreadable line | 1",
          "SQL over HTTP | 2 points | 4 points | 1",
        ]),
      );
    await card(page, "What has arrived").scrollIntoViewIfNeeded();
    await screenshot(page, "connect-counts");
  });

  it("have the numbers of SQL and nodetool", async () => {
    const times = Array.from({ length: ROWS }, (_, time) => time);
    const columns = [{ name: "s", type: "DOUBLE", values: times.map(Math.sin) }] as const;
    for (let device = 0; device < 12; device++)
      await session.insert(tabletFromArrays({ device: `root.big.d${device}`, times, columns }));
    await session.execute("FLUSH");
    await filesEverywhere(rpcAddresses(cluster));
    const page = await openConsole(cluster, { fragment: "#/overview" });
    const [[points] = []] = await valuesOf("SELECT count(s) FROM root.big.* GROUP BY LEVEL = 1");
    const size = /root\.big .* ([\d.]+ MiB)/.exec(await nodetool("usage"))?.[1];
    await expect
      .poll(async () => (await rowsOf(page, "Databases"))[0])
      .toBe(`root.big | 12 | 12 | ${Number(points).toLocaleString("en-US")} | 0 | ${size}`);
    for (const title of ["Writes", "Queries", "Latency", "Free disk space"])
      await card(page, title).locator("canvas").waitFor();
    await card(page, "Free disk space")
      .getByText(/^[\d.]+ [MGT]iB\s*$/)
      .first()
      .waitFor();

    await goTo(page, "Cluster");
    await page.getByRole("img", { name: "10,000 slots on 3 nodes" }).waitFor();
    // A leader may change between the two readings.
    await eventually("the page has the groups of nodetool", async () => {
      const { groups } = JSON.parse(await nodetool("groups", "--json")) as GroupsReport;
      const rows = (await rowsOf(page, "Groups")).slice(1).map((row) => row.split(" | ").slice(0, 4));
      const expected = groups.map(({ group, leader, members, slots }) => [
        group,
        `Node ${leader}`,
        members.map((node) => `node ${node}`).join(" "),
        slots.toLocaleString("en-US"),
      ]);
      return isDeepStrictEqual(rows, expected);
    });
    await expect
      .poll(() => rowsOf(page, "Nodes"))
      .toEqual(cluster.nodes.map(({ number, rpc }) => expect.stringMatching(`^Node ${number} ${rpc} .* \\| up \\| `)));
  });

  it("end the largest query in three clicks, and list it as slow", async () => {
    const small = `SELECT count(s) AS \`${MARKUP}\` FROM root.big.d0 GROUP BY ([0, 10000000), 1ms)`;
    const large = "SELECT s FROM root.big.* ORDER BY s LIMIT 500000 ALIGN BY DEVICE";
    await startQuery(small);
    await startQuery(large);
    const page = await openConsole(cluster);
    await goTo(page, "Queries");
    const running = async () => (await rowsOf(page, "Running queries")).map((row) => row.split(" | "));
    const memory = expect.stringMatching(/^[\d.]+ (Ki|Mi)?B$/);
    const rowOf = (sql: string) => [
      sql,
      expect.stringMatching(/^root 127/),
      "2 http_port",
      expect.any(String),
      memory,
      "End query",
    ];
    await expect.poll(running).toEqual([rowOf(large), rowOf(small)]);
    await page.getByRole("button", { name: "End query" }).first().click();
    await page.getByRole("dialog").getByText(large).waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await page.getByRole("button", { name: "End it" }).click();
    await page.getByRole("alert").getByText(`Ended ${large}`).waitFor();
    await expect.poll(running).toEqual([rowOf(small)]);

    await expect
      .poll(() => rowsOf(page, "Slow queries"))
      .toContainEqual(expect.stringMatching(/ORDER BY s .*QUERY_CANCELLED/));
    expect(await page.locator("main img").count()).toBe(0);
  });

  it("list the tasks with their lag, and commands that work", async () => {
    const page = await openConsole(cluster, { fragment: "#/tasks" });
    await card(page, "Last backup").getByText("None", { exact: true }).waitFor();
    await shell((await commandOf(card(page, "Last backup"))).replace("/mnt/backups", `'${temporaryDirectory()}'`));
    await card(page, "Last backup")
      .getByText(/^\d+ (s|min) ago$/)
      .waitFor();
    await shell(await commandOf(card(page, "Last repair")));
    await card(page, "Last repair").getByText("It found no damage.").waitFor();

    for (const title of ["Subscriptions", "Continuous queries"]) {
      await card(page, title).getByRole("link", { name: "Open an example" }).click();
      await page.getByRole("button", { name: "Run", exact: true }).click();
      await expect.poll(() => valuesOf(`SHOW ${title}`)).toHaveLength(1);
      await goTo(page, "Tasks");
    }
    await expect
      .poll(() => rowsOf(page, "Subscriptions"))
      .toEqual([expect.stringMatching(/^billing \| root.plant.\*\* \| root \| never read \| [\d.]+ m?(s|in)$/)]);
    await expect
      .poll(() => rowsOf(page, "Continuous queries"))
      .toEqual([expect.stringMatching(/^hourly \| .* \| active \| \d \| none$/)]);

    const [first] = cluster.nodes;
    const name = `${MARKUP}'; exit 1`;
    await beginCopy(first?.dataDirectory ?? "", name);
    const connection = syncConnection(addressOf(first?.sync ?? ""));
    await greet(connection, { targetPath: "root.edge" });
    connection.close();
    await nodetool("sync", "--pause", name);
    await expect
      .poll(() => rowsOf(page, "Sync targets"))
      .toEqual([expect.stringMatching(/^<img src=x .* \| paused \| .* MiB \| unknown$/)]);
    await expect
      .poll(() => rowsOf(page, "Sync sources"))
      .toEqual([expect.stringMatching(/^edge \| root.edge \| 0 B\/s \| .* ago \| unknown$/)]);
    await shell(await commandOf(card(page, "Sync")));
    await card(page, "Sync").getByText("waiting for a sync client").waitFor();

    const order = { path: "root.big.**", mode: "FULL", destination: "file:///mnt/lake" } as const;
    await operate(addressOf(first?.rpc ?? ""), { do: "createExport", ...order });
    await expect
      .poll(() => rowsOf(page, "Exports"))
      .toEqual([expect.stringMatching(/^root.big.\*\* file:\/\/\/mnt\/lake.* \| not started \| 0 \| unknown$/)]);
  });

  it("say when an error happened that may no longer be true", async () => {
    const trouble = { centre: "centre", code: "NET_UNREACHABLE", text: "no response" };
    const directory = cluster.nodes[0]?.dataDirectory ?? "";
    await askToCopy(directory, { do: "tell", ...trouble });
    await session.execute("INSERT INTO root.source.d(time, v) VALUES (now(), 1)");
    await session.execute(
      "CREATE CQ mean BEGIN SELECT avg(locf(v)) INTO root.source.mean(v) FROM root.source.d GROUP BY time(1s) END",
    );
    await session.execute("DELETE TIMESERIES root.source.d.v");
    await session.execute("INSERT INTO root.source.d(time, v) VALUES (now(), 'a text')");
    const page = await openConsole(cluster, { fragment: "#/tasks" });
    const time = String.raw`at (\S+ )?\d\d:\d\d:\d\d`;
    const lastError = card(page, "Continuous queries").getByText("Last error");
    await lastError.waitFor();
    await session.execute("DELETE TIMESERIES root.source.d.v");
    await card(page, "Continuous queries")
      .getByRole("row", { name: /^mean .* active/ })
      .waitFor();
    await screenshot(page, "tasks-errors");
    expect.soft(await lastError.textContent()).toMatch(new RegExp(`^Last error, ${time}: `));
    expect(await card(page, "Sync").textContent()).toMatch(new RegExp(`could not send to centre ${time}\\.`));
    await session.execute("DROP CQ mean");
    await askToCopy(directory, { do: "tell", centre: trouble.centre });
  });

  /** The content that each page has once it is loaded. */
  const LOADED = {
    Overview: "root.big",
    Cluster: "data(1,0)",
    Explorer: "plant",
    SQL: "History",
    Queries: "slow_query_ms",
    Tasks: "file:///mnt/lake",
    Connect: "REQUEST_INVALID",
  };

  it.for([
    ["light", 1280],
    ["dark", 1280],
    ["light", 360],
    ["dark", 360],
  ] as const)("pass axe and fit the window, %s at %i pixels", async ([colorScheme, width]) => {
    const page = await openConsole(cluster, { colorScheme, viewport: { width, height: 800 } });
    for (const [title, text] of Object.entries(LOADED)) {
      await goTo(page, title);
      await page.getByRole("main").getByText(text).first().waitFor();
      expect(await accessibilityProblems(page), title).toEqual([]);
      const overflow =
        "Math.max(...[document.documentElement, document.querySelector('main')].map((it) => it.scrollWidth - it.clientWidth))";
      expect(await page.evaluate(overflow), title).toBe(0);
      const directory = process.env["SCREENSHOTS"];
      if (directory)
        await page.screenshot({ path: join(directory, `${title}-${colorScheme}-${width}.png`), fullPage: true });
    }
  });
});
