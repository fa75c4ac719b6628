import { expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, execute, openSql, output, run } from "./sql-support.ts";
import { hasChromium } from "./support.ts";

it.skipIf(!hasChromium)("the console asks before it deletes all data of several devices", async () => {
  const cluster = await sharedCluster();
  const devices = ["hall3.a", "hall3.a--b", "hall4.a", "hall4.b"];
  await execute(
    cluster,
    ...devices.map((name) => `INSERT INTO root.mqtt.${name.replace("a--b", "`a--b`")}(time, v) VALUES (1, 1)`),
  );
  const counts = async () => (await execute(cluster, "SELECT count(v) FROM root.mqtt.**")).trim().split("\n").at(-1);
  const page = await openSql(cluster);
  const dialog = page.getByRole("dialog", { name: "Delete this data?" });
  const script = "DELETE FROM root.mqtt.hall3; DELETE FROM root.mqtt.hall4";

  await run(page, script, "Run all");
  await dialog.or(output(page).getByRole("status").getByText("Done")).waitFor();
  expect(await counts()).toBe("1,1,1,1");
  expect(await dialog.textContent()).toContain(
    "every point of 2 series at and below root.mqtt.hall3 (2 devices, 2 points)",
  );
  await button(page, "Cancel").click();
  await output(page).getByText("Nothing was run").waitFor();

  await run(page, "DELETE FROM root.mqtt.hall3.a--b; SHOW DEVICES", "Run all");
  await page.getByRole("gridcell").first().waitFor();
  expect(await counts()).toBe("0,1,1,1");

  await run(page, script, "Run all");
  await button(page, "Delete").click();
  await dialog.getByText("below root.mqtt.hall4").waitFor();
  await page.keyboard.press("Escape");
  await output(page).getByText("Not run: 1 statement").waitFor();
  expect(await counts()).toBe("0,0,1,1");
});
