import { expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, execute, openSql } from "./sql-support.ts";
import { hasChromium, screenshot } from "./support.ts";
import { goTo } from "./tables.ts";

it.skipIf(!hasChromium)("the console lists a deletion with the zone of its times, and undoes it", async () => {
  const cluster = await sharedCluster();
  await execute(cluster, "INSERT INTO root.mistake.d(time, v) VALUES (1, 1), (2, 41)", "DROP DATABASE root.mistake");
  const page = await openSql(cluster, { timezoneId: "Asia/Kolkata" });
  await goTo(page, "Deletions");
  const row = page.getByRole("row", { name: "DROP DATABASE root.mistake" });
  const times = async () => (await row.getByRole("cell").allTextContents()).slice(3, 5);
  await expect.poll(times).toEqual(Array(2).fill(expect.stringMatching(/^[\d-]{10} \d\d:\d\d \+05:30$/)));
  await screenshot(page, "deletions");
  await page.getByLabel("Time zone").selectOption("UTC");
  await expect.poll(times).toEqual(Array(2).fill(expect.stringMatching(/^[\d-]{10} \d\d:\d\d UTC$/)));
  await row.getByRole("button", { name: "Undo" }).click();
  await button(page, "Restore").click();
  await page.getByRole("alert").getByText("Restored: 2.").waitFor();
  await row.getByText("undone").waitFor();
  expect(await execute(cluster, "SELECT sum(v) FROM root.mistake.d")).toContain("42");
});
