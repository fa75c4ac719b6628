import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import type { ExportsReport } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import { runScript, type Script } from "../../support/scripts.ts";
import { SECURED_ROOT, sharedCluster } from "../../support/shared-cluster.ts";
import { localCertificateFiles } from "../../support/tls.ts";

let state: LocalClusterState;
let session: Session;
let programs: ExportPrograms;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  session = await connect({ addresses: rpcAddresses(state) });
  programs = await ExportPrograms.of(state);
});
afterEach(() => programs.end());
afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
});

const says = (script: Script, text: string) =>
  eventually(`it says: ${text}`, async () => script.out.includes(text)).catch((error: Error) =>
    expect.fail(`${error.message}\n${script.out}${script.err}`),
  );
const outputOf = async (...words: readonly string[]) => (await programs.helper(...words)).out;
const has = (lake: string, folder: string, values: readonly number[]) =>
  eventually(`${folder} has ${values.join()}`, async () => {
    return (await columnOf(lake, folder, "s")).toSorted().join() === values.join();
  });

it("the scripts keep a table up to date, while a standby collector and SyncTool take over", async () => {
  const { lake } = programs;
  const [collector, tool] = [programs.collector(0, "--data_dirs", state.directory), programs.tool(1)];
  await session.execute('INSERT INTO root.plant."<b>"(time, s) VALUES (1, 1)');
  await Promise.all([says(collector, "collecting"), says(tool, "is now active")]);
  const [otherCollector, otherTool] = [programs.collector(2, "--data_dirs", state.directory), programs.tool(3)];
  expect(await programs.helper("create", "-t", 'root.plant."<b>"', "-m", "2", "-d", lake)).toMatchObject({
    code: 0,
    out: expect.stringContaining(`to file://${lake}, mode 2 FULL_AND_CONTINUOUS`),
  });
  await Promise.all([has(lake, "root.plant", [1]), says(otherCollector, "on standby"), says(otherTool, "on standby")]);
  await expect.poll(() => outputOf("status")).toMatch(/data\(1,0\).*table scope.*0 of 1/s);

  const page = (position: number, accept = "*/*") =>
    fetch(`http://127.0.0.1:${programs.port(position)}/status`, { headers: { accept } });
  expect(await (await page(0)).json()).toMatchObject({ nodes: [{ node: 1 }] });
  const html = await (await page(1, "text/html")).text();
  expect([html.includes("&#60;b&#62;"), html.includes("<b>")]).toEqual([true, false]);
  for (const position of [0, 1]) {
    const headers = { "x-forwarded-for": "203.0.113.9" };
    const refused = await fetch(`http://127.0.0.1:${programs.port(position)}/status`, { headers });
    expect([refused.status, await refused.text()]).toEqual([403, expect.stringContaining("set-root-password")]);
  }

  tool.child.kill("SIGTERM");
  await collector.end();
  await session.execute('INSERT INTO root.plant."<b>"(time, s) VALUES (1, 2), (2, 3)');
  await has(lake, "root.plant", [2, 3]);
  const collectors = async () =>
    (JSON.parse(await outputOf("collectors", "--format", "json")) as ExportsReport).collectors;
  await expect.poll(collectors).toEqual([{ endpoint: `127.0.0.1:${programs.port(2)}`, nodes: [1] }]);
  writeFileSync(`${state.directory}/tool.properties`, `server.port=${programs.port(3)}\n`);
  await expect.poll(() => outputOf("tool-status", "-f", `${state.directory}/tool.properties`)).toContain("active");

  mkdirSync(`${lake}/taken/root.plant`, { recursive: true });
  writeFileSync(`${lake}/taken/root.plant/notes.txt`, "");
  expect(
    await programs.helper("create", "-t", "root.plant", "-m", "1", "-ts", "-5", "-d", `${lake}/taken`),
  ).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^EXPORT_REFUSED: .*has other files/),
  });
  expect(readdirSync(`${lake}/taken`, { recursive: true })).toHaveLength(2);
  expect((await programs.helper("delete", "-t", 'root.plant."<b>"')).out).toContain("its tables are kept");
  expect((await programs.helper("history")).out).toMatch(/DELETED.*from -5.*REFUSED/s);
  for (const [name, script] of [
    ["data-collector", otherCollector],
    ["synctool", otherTool],
  ] as const) {
    expect((await runScript(`stop-${name}.sh`, ["--home", state.directory])).out).toContain(` ${script.child.pid}\n`);
    expect(await script.finished()).toMatchObject({ code: 0 });
  }
});

it("accepts hand-edited configuration files with obsolete keys, and warns about each", async () => {
  const conf = `${state.directory}/conf`;
  mkdirSync(conf);
  writeFileSync(
    `${conf}/data_collector.flags`,
    `\ufeff--zk_cluster=a:1\r\n\r\n--zk_root_path = /a\r\n--data_dirs=${state.directory}\r\n`,
  );
  writeFileSync(
    `${conf}/synctool.properties`,
    "zookeeper.cluster=a:1\nsync_task.progress_path=/tmp/p\nhadoop.conf.dir=\n",
  );
  const [collector, tool] = [programs.collector(0, "-c", conf), programs.tool(1, { conf })];
  await Promise.all([says(collector, "collecting"), says(tool, "this SyncTool")]);
  for (const { out } of [collector, tool]) expect(out.match(/is no longer needed/g)).toHaveLength(2);
  expect(await programs.tool(2, { comit_interval_ms: "1" }).finished()).toMatchObject({
    code: 1,
    err: expect.stringContaining("the closest match is commit_interval_ms"),
  });
});

it("rejects a collector_datadir on another file system, and names both directories", async ({ skip }) => {
  const other = statSync("/dev/shm", { throwIfNoEntry: false });
  if (other === undefined || other.dev === statSync(state.directory).dev) skip("there is no other file system");
  const directory = mkdtempSync("/dev/shm/ringtide-test-");
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { code, err } = await programs
    .collector(0, "--data_dirs", state.directory, "--collector_datadir", directory)
    .finished();
  expect(code).toBe(1);
  for (const text of ["Invalid cross-device link", directory, state.directory, "collector_datadir"])
    expect(err).toContain(text);
});

it("exports with passwords and TLS, and requires a login for the status page", async () => {
  const secured = await sharedCluster({ profile: "secured" });
  const certificates = await localCertificateFiles();
  const own = await ExportPrograms.of(secured);
  onTestFinished(() => own.end());
  const root = await connect({ addresses: rpcAddresses(secured), ...SECURED_ROOT });
  onTestFinished(() => root.close());
  await root.execute("INSERT INTO root.a.d(time, s) VALUES (1, 7)");
  const password = `${secured.directory}/password`;
  writeFileSync(password, `${SECURED_ROOT.password}\n`, { mode: 0o600 });
  const ca = certificates.tls_authorities;
  const files = Object.entries(certificates).flatMap(([key, path]) => [`--${key}`, path]);
  const collector = own.collector(0, "--data_dirs", secured.directory, ...files);
  const tool = own.tool(1, { user: "root", password_file: password, tls_ca: ca });
  const create = ["--tls-ca", ca, "create", "-t", "root.a", "-m", "0", "-d", own.lake];
  expect((await own.helper(...create)).err).toContain("UNAUTHENTICATED");
  expect(await own.helper("-u", "root", "--password-file", password, ...create)).toMatchObject({ code: 0 });
  await has(own.lake, "root.a", [7]);
  const status = async (headers: Record<string, string>) =>
    (await fetch(`http://127.0.0.1:${own.port(1)}/status`, { headers })).status;
  expect([await status({}), await status({ authorization: `Basic ${btoa(`root:${SECURED_ROOT.password}`)}` })]).toEqual(
    [401, 200],
  );
  expect(collector.out + tool.out).not.toContain(SECURED_ROOT.password);
});
