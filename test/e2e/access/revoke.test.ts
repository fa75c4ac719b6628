import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Tests that REVOKE removes privileges even if it names other paths or privileges than the GRANT did. */

let state: LocalClusterState | undefined;
let root: Session;

beforeAll(async () => {
  state = await sharedCluster({ nodes: 1 });
  root = await connect({ addresses: [state.nodes[0]?.rpc ?? ""], user: "root", password: "root" });
});

afterAll(async () => {
  await root?.close();
});

const listed = async (who: string) =>
  (await (await root.execute(`LIST PRIVILEGES ${who}`)).toArray()).map(({ values }) => String(values.at(-1)));

it.each(["USER ann", "ROLE staff"])("%s loses all below a path, or everywhere without one", async (who) => {
  await root.execute(`CREATE ${who} ${who.startsWith("USER") ? "'secret'" : ""}`);
  const grant = async () => {
    await root.execute(
      `GRANT ${who} PRIVILEGES READ_TIMESERIES, INSERT_TIMESERIES ON root.pay, root.pay.eu.d1, root.payroll`,
    );
    await root.execute(`GRANT ${who} PRIVILEGES LIST_USER`);
  };
  await grant();
  await root.execute(`REVOKE ${who} PRIVILEGES ALL`);
  expect(await listed(who)).toEqual([]);
  await grant();
  await root.execute(`REVOKE ${who} PRIVILEGES READ_TIMESERIES ON root.pay`);
  expect(await listed(who)).toEqual([
    "root : LIST_USER",
    "root.pay : INSERT_TIMESERIES",
    "root.pay.eu.d1 : INSERT_TIMESERIES",
    "root.payroll : INSERT_TIMESERIES READ_TIMESERIES",
  ]);
  await root.execute(`REVOKE ${who} PRIVILEGES ALL ON root.**`);
  expect(await listed(who)).toEqual(["root : LIST_USER"]);
});

it("reports where a privilege comes from when REVOKE does not remove it", async () => {
  await root.execute("CREATE USER bob 'secret'");
  await root.execute("CREATE ROLE readers");
  await root.execute("GRANT ROLE readers PRIVILEGES READ_TIMESERIES ON root.pay");
  await root.execute("GRANT readers TO bob");
  await root.execute("GRANT USER bob PRIVILEGES INSERT_TIMESERIES ON root");
  const revoke = (privilege: string) => root.execute(`REVOKE USER bob PRIVILEGES ${privilege} ON root.pay.eu`);
  await expect(revoke("READ_TIMESERIES")).rejects.toMatchObject({
    code: "ACCESS_NOT_FOUND",
    message: expect.stringContaining("role readers") as string,
  });
  await expect(revoke("INSERT_TIMESERIES")).rejects.toMatchObject({
    code: "ACCESS_NOT_FOUND",
    message: expect.stringContaining("on root") as string,
  });
  await root.execute("GRANT USER bob PRIVILEGES READ_TIMESERIES ON root.pay.eu.d1");
  expect((await revoke("READ_TIMESERIES")).notes.join()).toMatch(/still has READ_TIMESERIES.*role readers/);
  await root.execute("REVOKE readers FROM bob");
  expect((await root.execute("REVOKE USER bob PRIVILEGES ALL")).notes).toEqual([]);
});

it("does not reveal privileges to a user who may not list them", async () => {
  await root.execute("CREATE USER eve 'secret'");
  await root.execute("GRANT USER eve PRIVILEGES REVOKE_USER_PRIVILEGE");
  await root.execute("CREATE USER carl 'secret'");
  await root.execute("GRANT USER carl PRIVILEGES READ_TIMESERIES ON root.pay, root.pay.eu.d1");
  const eve = await connect({ addresses: [state?.nodes[0]?.rpc ?? ""], user: "eve", password: "secret" });
  try {
    const revoke = () => eve.execute("REVOKE USER carl PRIVILEGES READ_TIMESERIES ON root.pay.eu");
    expect((await revoke()).notes).toEqual([]);
    await expect(revoke()).rejects.toMatchObject({ message: expect.not.stringContaining("still has") as string });
  } finally {
    await eve.close();
  }
});
