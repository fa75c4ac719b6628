import { chownSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { startReceiver } from "../../support/alert-receiver.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { MAIL_LOGIN, startMailServer } from "../../support/mail-server.ts";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";
import { hasTinyproxy, Tinyproxy } from "../../support/tinyproxy.ts";
import { startChat } from "./chat-mocks.ts";

function secretFile(secret: string): string {
  const file = `${temporaryDirectory()}/secret`;
  writeFileSync(file, `${secret}\n`, { mode: 0o600 });
  return file;
}

async function add(args: readonly string[], secret: string): Promise<string> {
  const { code, out, err } = await runScript("add-receiver.sh", [...args, "--secret-file", secretFile(secret)]);
  expect(out + err).not.toContain("SECRET");
  return `${code} ${out}${err}`;
}

it("a running node sends e-mail with STARTTLS and a password after one command", async () => {
  const { address, authorityFile, mails } = await startMailServer();
  vi.stubEnv("NODE_EXTRA_CA_CERTS", authorityFile);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => endTestCluster(cluster));
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const file = `${cluster.directory}/alert-receivers.json`;
  const flags = ["--smtp", address, "--user", MAIL_LOGIN.user, "--dir", cluster.directory];
  const args = ["ops", "email", "a@plant.test, b@plant.test", ...flags];

  expect(await add(args, "wrong SECRET")).toMatch(/^1 ALERT_NOT_DELIVERED.*user or password.*Nothing was saved/);
  expect(existsSync(file)).toBe(false);
  expect(await add(args, MAIL_LOGIN.password)).toMatch(/^0 .*accepted the test alert/);
  expect(statSync(file).mode & 0o777).toBe(0o600);

  await session.execute("INSERT INTO root.plant.oven(time, t) VALUES (now(), 95)");
  await session.execute("CREATE ALERT hot ON root.plant.* WHEN last_value(t) > 90 OVER 1h EVERY 1s NOTIFY ops");
  await eventually("the alert is sent", () => mails.length > 1);
  await session.execute("TEST ALERT hot");
  expect(mails.map(({ body }) => body.split(";")[0])).toEqual([
    "FIRING RingtideTest: test = true",
    "FIRING hot: device = root.plant.oven",
    "FIRING hot: test = true",
    "RESOLVED hot: test = true",
  ]);
  expect(mails[1]).toMatchObject({ to: ["a@plant.test", "b@plant.test"], isEncrypted: true });
  expect(readFileSync(cluster.nodes[0]?.logFile ?? "", "utf8")).not.toMatch(/SECRET|plant\.test/);
});

it("the command replaces a receiver only on request, makes the file private, and says what other nodes need", async () => {
  const { url, messages } = await startChat("telegram");
  const home = temporaryDirectory();
  if (process.getuid?.() === 0) chownSync(home, 65_534, 65_534);
  const file = `${home}/alert-receivers.json`;
  writeFileSync(file, '{"ops": {"webhook": "http://a.test"}} // night shift', { mode: 0o644 });
  const args = ["ops", "telegram", "--chat", "-100", "--dir", home];

  expect(await add(["ops", url, "--dir", home], url)).toMatch(/^1 .*expected NAME KIND/);
  expect(await add(args, url)).toMatch(/^1 .*use --replace/);
  expect(await add([...args, "--replace"], url)).toMatch(/^0 .*no longer read.*all other nodes/s);
  expect(messages).toHaveLength(1);
  expect(readFileSync(file, "utf8")).toBe(`{"ops": {"telegram":"${url}","chat":"-100"}} // night shift`);
  expect(statSync(file)).toMatchObject({ mode: 0o100600, uid: statSync(home).uid });
});

it.runIf(hasTinyproxy)("the command reads a token and a proxy's password from files", async () => {
  const { host, headers } = await startReceiver();
  const directory = temporaryDirectory();
  const proxy = await Tinyproxy.create({ directory, user: "u", password: "SECRET", connectPort: 443 });
  onTestFinished(() => proxy.kill());
  await proxy.start();
  const login = ["--proxy", `http://u@127.0.0.1:${proxy.port}`, "--proxy-password-file", secretFile("SECRET")];
  const args = ["ops", "webhook", "--file", `${directory}/r.json`, "--token-file", secretFile("tk_SECRET"), ...login];

  expect(await add(args, `http://${host}/`)).toMatch(/^0 .*accepted the test alert/);
  expect(headers[0]).toMatchObject({ authorization: "Bearer tk_SECRET", via: expect.stringContaining("tinyproxy") });
  expect(readFileSync(`${directory}/r.json`, "utf8")).toContain(`"proxy":"http://u:SECRET@127.0.0.1:${proxy.port}/"`);
});

it("the command names a flag that the kind does not have", async () => {
  const args = ["ops", "email", "--token-file", secretFile("SECRET"), "--dir", temporaryDirectory()];
  expect(await add(args, "SECRET")).toMatch(/^1 .*--token-file does not apply to email/);
});

it("the command recommends the kind teams for the URL of a workflow", async () => {
  const { url } = await startChat("teams");
  expect(await add(["ops", "webhook", "--dir", temporaryDirectory()], url)).toMatch(/^0 .*use the kind teams/s);
});
