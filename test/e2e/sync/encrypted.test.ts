import { writeFileSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { SECURED_ROOT, sharedCluster } from "../../support/shared-cluster.ts";
import { authority, localCertificateFiles } from "../../support/tls.ts";

it("sends over TLS as a user who may only write below one path", async () => {
  const files = await localCertificateFiles();
  const flags = { tls: "required", ...files };
  const source = await startTestCluster({ nodes: 1, flags });
  onTestFinished(() => endTestCluster(source));
  const target = await sharedCluster({ profile: "secured" });
  const tls = { authorities: authority.certificate };
  const from = await connect({ addresses: [source.nodes[0]?.rpc ?? ""], tls });
  onTestFinished(() => from.close());
  const to = await connect({ addresses: [target.nodes[0]?.rpc ?? ""], ...SECURED_ROOT });
  onTestFinished(() => to.close());
  await from.execute("INSERT INTO root.line1.m1(time, s) VALUES (1, 1.5)");
  await to.execute("CREATE USER factory7 'seven-7'");
  for (const privilege of ["INSERT_TIMESERIES", "CREATE_TIMESERIES", "SET_STORAGE_GROUP"])
    await to.execute(`GRANT USER factory7 PRIVILEGES ${privilege} ON root.f7`);

  const password = `${source.directory}/password`;
  writeFileSync(password, "seven-7\n", { mode: 0o600 });
  const { host, port } = addressOf(target.nodes[0]?.sync ?? "");
  const run = (...more: string[]) =>
    runScript("start-sync-client.sh", [
      ...["--server_ip", host, "--server_port", `${port}`, "--home", source.directory, "--once"],
      ...["--data_dirs", source.nodes[0]?.dataDirectory ?? "", "--user", "factory7", "--password_file", password],
      ...more,
    ]);
  const encrypted = ["--tls_ca", files.tls_authorities];
  expect(await run("--target_path", "root.f7")).toMatchObject({ code: 1, err: expect.stringContaining("TLS_FAILED") });
  expect(await run(...encrypted, "--target_path", "root.f8")).toMatchObject({
    code: 1,
    err: expect.stringContaining("NO_PERMISSION"),
  });
  expect(await run(...encrypted, "--target_path", "root.f7")).toMatchObject({ code: 0 });
  expect(await (await to.execute("SELECT s FROM root.f7.line1.m1")).toArray()).toHaveLength(1);
  writeFileSync(password, "another\n");
  expect(await run(...encrypted, "--target_path", "root.f7", "--from-start")).toMatchObject({
    code: 1,
    err: expect.stringContaining("password_file"),
  });
});
