import { expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, execute, openSql, output, run, write } from "./sql-support.ts";
import { hasChromium, screenshot } from "./support.ts";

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

it.skipIf(!hasChromium)("Ctrl+Enter in a comment runs neither the DELETE above it nor the one below", async () => {
  const cluster = await sharedCluster();
  await execute(cluster, "INSERT INTO root.kept.d(time, v) VALUES (1, 1)");
  const page = await openSql(cluster);
  const deletion = "DELETE FROM root.kept.d";
  for (const [before, after] of [
    [`${deletion};\n-- SELECT v FROM root.kept.d`, ""],
    [`${deletion}\n/* later */`, ""],
    ["-- not yet", `\n${deletion}`],
  ] as const) {
    await button(page, "New tab").click();
    await write(page, before + after);
    for (const _ of after) await page.keyboard.press("ArrowLeft");
    await page.keyboard.press("ControlOrMeta+Enter");
    await output(page)
      .getByText(/no statement at the cursor|^Done/)
      .waitFor();
    expect(await execute(cluster, "SELECT count(v) FROM root.kept.d")).toMatch(/\n1\s*$/);
  }
  await screenshot(page, "sql-comment");
});

it.skipIf(!hasChromium)("the console asks by the size of a deletion, also if that has a time range", async () => {
  const cluster = await sharedCluster();
  const rows = (count: number) => Array.from({ length: count }, (_, at) => `(now() - ${at + 1}m, 1)`).join();
  await execute(
    cluster,
    `INSERT INTO root.sized.long(time, v) VALUES ${rows(1500)}`,
    `INSERT INTO root.sized.short(time, v) VALUES ${rows(3)}`,
  );
  const page = await openSql(cluster);
  const dialog = page.getByRole("dialog", { name: "Delete this data?" });
  for (const [sql, outcome] of [
    ["root.sized WHERE time < now()", "(2 devices, 1,503 points)"],
    ["root.sized.long WHERE time < now()", "(1 device, 1,500 points)"],
    ["root.sized.long", "(1 device, 1,500 points)"],
    ["root.sized WHERE time > now()", "Done, deleted 0 points"],
    ["root.sized.short WHERE time < now()", "Done, deleted 3 points"],
  ] as const) {
    await button(page, "New tab").click();
    await run(page, `DELETE FROM ${sql}`);
    const answer = dialog.or(output(page).getByRole("status").getByText("Done"));
    expect(await answer.textContent(), sql).toContain(outcome);
    if (outcome.startsWith("Done")) continue;
    await screenshot(page, "sql-deletion");
    await button(page, "Cancel").click();
  }
  expect(await execute(cluster, "SELECT count(v) FROM root.sized.long")).toContain("1500");
});
