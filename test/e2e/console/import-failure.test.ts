/** An import from the browser while a node of three fails. */
import { killNode, restartNode } from "@ringtide/cli";
import type { Page } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { send, urlOf } from "../http/support.ts";
import { button } from "./plot-support.ts";
import { hasChromium, NODE_DOWN, openConsole } from "./support.ts";

const ROWS = 200_000;
const START_MS = Date.UTC(2021, 5, 1);

/** Returns once the first rows are stored. On a very fast machine, all may be. */
async function startImport(page: Page, name: string): Promise<void> {
  const lines = Array.from({ length: ROWS }, (_, i) => `${START_MS + i},${i},1,2,3,4\n`);
  const buffer = Buffer.from(`Time,v,a,b,c,d\n${lines.join("")}`);
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Choose a file").click()]);
  await chooser.setFiles({ name, mimeType: "text/csv", buffer });
  await button(page, "Import").click();
  await page.getByText(/^(?:[1-9][\d,]* rows stored$|Imported )/).waitFor();
}

it.skipIf(!hasChromium)(
  "an import outlasts another node, and one that loses its own node can be repeated",
  async () => {
    const cluster = await startTestCluster({ nodes: 3 });
    onTestFinished(() => endTestCluster(cluster));
    const stored = async (device: string): Promise<string> => {
      const { text } = await send(
        `${urlOf(cluster)}/sql?format=csv`,
        `SELECT count(v), sum(v) FROM root.imports.${device}`,
      );
      return text.trimEnd().split("\n").at(-1) ?? "";
    };
    const complete = new RegExp(`${ROWS},${(ROWS * (ROWS - 1)) / 2}$`);
    const expectedErrors = [NODE_DOWN, /status of 503/];
    const page = await openConsole(cluster, { fragment: "#/import", expectedErrors });
    await startImport(page, "first.csv");
    await killNode(cluster.directory, 3);
    await page.getByText("Imported 200,000 rows").waitFor();
    await page.getByRole("article", { name: "Stored points" }).locator("canvas").waitFor();
    expect(await stored("first")).toMatch(complete);
    await restartNode(cluster.directory, 3);

    const lost = await openConsole(cluster, { node: 2, fragment: "#/import", expectedErrors });
    await startImport(lost, "second.csv");
    await killNode(cluster.directory, 2);
    await lost.getByText(/Last known: [\d,]+ rows stored|^Imported 200,000 rows/).waitFor();
    const directory = process.env["SCREENSHOTS"];
    if (directory) await lost.screenshot({ path: `${directory}/import-node-lost.png` });
    await button(page, "Choose another file").click();
    await startImport(page, "second.csv");
    await page.getByText("Imported 200,000 rows").waitFor();
    expect(await stored("second")).toMatch(complete);
  },
);
