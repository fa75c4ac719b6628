import { expect, it } from "vitest";
import type { SecuredNode } from "../support/secured-node.ts";

export function accessScenarios(node: SecuredNode): void {
  it("refuses callers without TLS, without a user, or with a wrong password", async () => {
    await expect(node.connect()).rejects.toMatchObject({ code: "TLS_FAILED" });
    await expect(node.connect({ tls: node.tls })).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    await expect(node.login("root", "root")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  });

  it("allows what is granted to a user or a role, on its path only, until it is revoked", async () => {
    const root = await node.loginAsRoot();
    await root.run(
      "INSERT INTO root.pay.d(time, s) VALUES (1, 1)",
      "INSERT INTO root.payroll.d(time, s) VALUES (1, 2)",
      "CREATE USER ada 'secret'",
      "GRANT USER ada PRIVILEGES READ_TIMESERIES ON root.pay",
      "CREATE ROLE writers",
      "GRANT ROLE writers PRIVILEGES INSERT_TIMESERIES ON root.pay",
    );
    const ada = await node.login("ada", "secret");
    const isRefused = (statement: string) =>
      expect(ada.rows(statement), statement).rejects.toMatchObject({ code: "NO_PERMISSION" });
    const [select, insert] = ["SELECT s FROM root.pay.d", "INSERT INTO root.pay.d(time, s) VALUES (2, 3)"];

    expect(await ada.rows("SELECT s FROM root.*.d")).toEqual([[1, 1]]);
    await isRefused("SELECT s FROM root.payroll.d");
    await isRefused(insert);
    // Tablets take a different path through the privilege checks than statements.
    const tablet = { device: "root.pay.d", times: [2], columns: [{ name: "s", type: "DOUBLE", values: [3] }] } as const;
    await expect(ada.session.insert(tablet)).rejects.toMatchObject({ code: "NO_PERMISSION" });
    await isRefused("DELETE FROM root.pay.d.s");
    await isRefused("GRANT USER ada PRIVILEGES ALL");

    await root.run("GRANT writers TO ada");
    await ada.run(insert);
    await ada.session.insert(tablet);
    expect(await ada.rows(select)).toEqual([
      [1, 1],
      [2, 3],
    ]);

    await root.run("REVOKE USER ada PRIVILEGES READ_TIMESERIES ON root.pay", "REVOKE writers FROM ada");
    await isRefused(select);
    await isRefused(insert);
  });
}
