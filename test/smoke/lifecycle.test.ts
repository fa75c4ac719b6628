import { afterAll, beforeAll, describe } from "vitest";
import { SHORT_LOGS } from "../robustness/support/settings.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { crashScenarios } from "./lifecycle/crashes.ts";
import { membershipScenarios } from "./lifecycle/membership.ts";
import { quickstartScenarios } from "./lifecycle/quickstart.ts";
import { repairScenarios } from "./lifecycle/repair.ts";
import { upgradeScenarios } from "./lifecycle/upgrade.ts";

/* Scenarios that start, kill, damage or replace nodes. Each leaves its cluster healthy, and also runs alone with `-t`. */

describe("smoke: three nodes under writes", () => {
  const cluster = new LocalCluster();
  // Short logs make a new replica need a snapshot. Without compaction, a damaged file stays until it is repaired.
  beforeAll(() => cluster.create(3, { ...SHORT_LOGS, compaction_files: "1000" }));
  afterAll(() => cluster.destroy());

  describe("kill -9", () => crashScenarios(cluster));
  describe("repair", () => repairScenarios(cluster));
  describe("membership", () => membershipScenarios(cluster));
});

describe("smoke: upgrade", upgradeScenarios);
describe("smoke: quickstart", quickstartScenarios);
