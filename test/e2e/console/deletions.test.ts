import { expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, execute, openSql } from "./sql-support.ts";
import { hasChromium } from "./support.ts";
import { goTo } from "./tables.ts";

it.skipIf(!hasChromium)("the console lists a deletion and undoes it", async () => {
  const cluster = await sharedCluster();
  await execute(cluster, "INSERT INTO root.mistake.d(time, v) VALUES (1, 1), (2, 41)", "DROP DATABASE root.mistake");
  const page = await openSql(cluster);
  await goTo(page, "Deletions");
  const row = page.getByRole("row", { name: "DROP DATABASE root.mistake" });
  await row.getByRole("button", { name: "Undo" }).click();
  await button(page, "Restore").click();
  await page.getByRole("alert").getByText("Restored: 2.").waitFor();
  await row.getByText("undone").waitFor();
  expect(await execute(cluster, "SELECT sum(v) FROM root.mistake.d")).toContain("42");
});
