import { writeFileSync } from "node:fs";
import { createCertificate } from "@ringtide/certs";
import { addressOf } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, startTestCluster } from "../../support/cluster.ts";
import { Link } from "../../support/link.ts";
import { Script } from "../../support/scripts.ts";
import { LINK_ADDRESS } from "../../support/sites.ts";
import { hasTinyproxy, Tinyproxy } from "../../support/tinyproxy.ts";
import { authority, CertificateDirectory, LOCAL } from "../../support/tls.ts";

const PASSWORD = "proxy-secret-7";
const DEVICES = 40;
const ROWS = 2000;

/** Two clusters with TLS. The target's sync port accepts only what comes through the proxy and a counting link. */
async function sites() {
  const certificates = new CertificateDirectory();
  certificates.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() - 1000, days: 1 }));
  const open = async (flags: Readonly<Record<string, string>>) => {
    const state = await startTestCluster({ nodes: 1, flags: { tls: "required", ...certificates.files, ...flags } });
    onTestFinished(() => endTestCluster(state));
    const { rpc = "", sync = "", dataDirectory = "" } = state.nodes[0] ?? {};
    const session = await connect({ addresses: [rpc], tls: { authorities: authority.certificate }, ...NO_TIMEOUTS });
    onTestFinished(() => session.close());
    return { session, sync, dataDirectory, directory: state.directory };
  };
  const source = await open({});
  const target = await open({ ip_white_list: LINK_ADDRESS });
  const link = await Link.to(addressOf(target.sync).port, { localAddress: LINK_ADDRESS });
  onTestFinished(() => link.close());
  const login = { user: "edge", password: PASSWORD };
  const proxy = await Tinyproxy.create({ directory: source.directory, ...login, connectPort: link.port });
  onTestFinished(() => proxy.kill());
  await proxy.start();
  const client = (env: Readonly<Record<string, string>>, ...flags: string[]): Script => {
    const own = ["--home", source.directory, "--data_dirs", source.dataDirectory, "--target_path", "root.far"];
    const port = flags.includes("--server_port") ? [] : ["--server_port", `${link.port}`];
    const tls = ["--tls_ca", certificates.files.tls_authorities];
    const script = new Script("start-sync-client.sh", [...own, ...port, ...tls, ...flags], { env });
    onTestFinished(() => script.end());
    return script;
  };
  const url = (user: string): string => `http://${user}@127.0.0.1:${proxy.port}`;
  return { source, target, link, proxy, client, url };
}

it.runIf(hasTinyproxy)("syncs every row once through a proxy that is killed during the transfer", async () => {
  const { source, target, link, proxy, client, url } = await sites();
  for (let device = 0; device < DEVICES; device++) {
    const rows = Array.from({ length: ROWS }, (_, i) => `(${i}, ${Math.sin(device * ROWS + i)})`);
    await source.session.execute(`INSERT INTO root.line.d${device}(time, s) VALUES ${rows.join(", ")}`);
  }
  await source.session.execute("FLUSH");
  const flags = [
    "--max_bytes_per_second",
    "150000",
    "--compression",
    "gzip",
    "--max_number_of_sync_file_retry",
    "1000",
  ];
  const sender = client({ https_proxy: url(`edge:${PASSWORD}`) }, ...flags);
  const arrived = async (): Promise<number> => {
    const [row] = await (await target.session.execute("SELECT count(s) FROM root.far.line.*")).toArray();
    return (row?.values ?? []).reduce((sum: number, count) => sum + Number(count), 0);
  };
  await eventually("the transfer has begun", () => link.sentBytes > 50_000 || sender.child.exitCode !== null);
  await proxy.kill();
  await eventually("the client names the proxy", () => /the proxy .* cannot be reached/.test(sender.err));
  expect(await arrived()).toBeLessThan(DEVICES * ROWS);
  await proxy.start();
  await eventually("all rows have arrived", async () => (await arrived()) === DEVICES * ROWS);
  sender.child.kill("SIGTERM");
  const { code, err } = await sender.finished();
  expect(code).toBe(0);
  expect(err).toContain(`through the proxy 127.0.0.1:${proxy.port}`);
  expect(err).not.toContain(PASSWORD);

  const file = `${source.directory}/proxy-password`;
  writeFileSync(file, `${PASSWORD}\n`, { mode: 0o600 });
  const keys = ["--proxy", url("edge"), "--proxy_password_file", file];
  const verified = await client({ https_proxy: url("edge:wrong") }, ...keys, "--verify").finished();
  expect(verified).toMatchObject({ code: 0, err: expect.stringContaining(`equal: ${DEVICES} devices`) });
  expect(proxy.targets, "calls to the local node bypass the proxy").toEqual([`127.0.0.1:${link.port}`]);
});

it.runIf(hasTinyproxy)("says why a proxy refuses, without the password, and can bypass it", async () => {
  const { source, target, client, url } = await sites();
  await source.session.execute("INSERT INTO root.line.d(time, s) VALUES (1, 1.5)");
  const once = async (env: Readonly<Record<string, string>>, ...flags: string[]): Promise<string> => {
    const { code, out, err } = await client(env, "--once", ...flags).finished();
    expect(out + err).not.toContain("secret");
    return `${code} ${err}`;
  };
  const wrong = { https_proxy: url("edge:wrong-secret") };
  expect(await once(wrong)).toMatch(
    /^1 .*PROXY_REFUSED: the proxy \S+ \(from https_proxy\) rejects the user or password/s,
  );
  expect(await once({}, "--proxy", url(`edge:${PASSWORD}`), "--server_port", `${addressOf(target.sync).port}`)).toMatch(
    /^1 .*PROXY_REFUSED: .* refuses a tunnel to \S+ \(HTTP 403 Forbidden\)/s,
  );
  expect(await once({}, "--proxy", "socks5://edge:secret@127.0.0.1")).toMatch(/^1 CONFIG_INVALID_VALUE: proxy /);
  expect(await once({ ...wrong, no_proxy: "localhost,127.0.0.0/8" })).toMatch(/^0 /);
  expect(await once(wrong, "--proxy", "none")).toMatch(/^0 /);
});
