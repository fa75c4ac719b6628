import { expect, it } from "vitest";
import { fetchWith, isOnPath } from "../../compat/guides/kits.ts";
import { canTest } from "../../robustness/support/capabilities.ts";
import { follow } from "./site.ts";

/** Each test takes one to two minutes on an idle machine. */
const MOST_MS = 900_000;

const canRun = canTest("the guides for systemd", "namespaces") && canTest("the guides for systemd", "systemd");

it.runIf(canRun)(
  "the deployment guide yields a cluster that survives a partition and reboots, and accepts a fourth machine",
  async () => {
    const out = await follow("docs/deployment.md", `${import.meta.dirname}/follow-deployment.ts`);
    expect(out).toContain("rows at the end: 5");
  },
  MOST_MS,
);

it.runIf(canRun)(
  "the guide for a plant yields a node that stores, draws and backs up readings, and grows to three without a stop",
  async () => {
    await fetchWith(new Set(["go", "python3"].filter(isOnPath)));
    const out = await follow("docs/plant.md", `${import.meta.dirname}/follow-plant.ts`);
    expect(out).toContain("readings lost at the end: 0");
  },
  MOST_MS,
);

it.runIf(canRun)(
  "the recipes give the results on their page, in the installed shell and in psql",
  async () => {
    const out = await follow("docs/recipes.md", `${import.meta.dirname}/follow-recipes.ts`);
    expect(out).toMatch(/recipes with the page's result: [1-9]\d/);
  },
  MOST_MS,
);

it.runIf(canRun)(
  "a node from ringtide setup opens port 80, and starts without a lost disk",
  async () => {
    const out = await follow("docs/disks.md", `${import.meta.dirname}/follow-disks.ts`);
    expect(out).toContain("the console on port 80: 200");
    expect(out).toContain("the node runs without its lost disk");
  },
  MOST_MS,
);

it.runIf(canRun)(
  "the tables gateway runs as a service, once its archive is unpacked",
  async () => {
    const out = await follow("docs/tables.md", `${import.meta.dirname}/follow-tables.ts`);
    expect(out).toContain("the gateway has served a client");
  },
  MOST_MS,
);
