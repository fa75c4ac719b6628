import { afterAll, beforeAll, describe } from "vitest";
import { LocalCluster } from "../support/local-cluster.ts";
import { accessScenarios } from "./features/access.ts";
import { alertScenarios } from "./features/alerts.ts";
import { backupScenarios } from "./features/backup.ts";
import { clientScenarios } from "./features/client.ts";
import { csvScenarios } from "./features/csv.ts";
import { diskScenarios } from "./features/disks.ts";
import { exportScenarios } from "./features/export.ts";
import { iotdbScenarios } from "./features/iotdb.ts";
import { loadScenarios } from "./features/load-tsfile.ts";
import { monitoringScenarios } from "./features/monitoring.ts";
import { protocolScenarios } from "./features/protocols.ts";
import { queryScenarios } from "./features/queries.ts";
import { schemaScenarios } from "./features/schema.ts";
import { selectIntoScenarios } from "./features/select-into.ts";
import { shellScenarios } from "./features/shell.ts";
import { storageScenarios } from "./features/storage.ts";
import { syncScenarios } from "./features/sync.ts";
import { tablesScenarios } from "./features/tables.ts";
import { SecuredNode } from "./support/secured-node.ts";

/*
 * Every feature, end to end, on one shared cluster. A new feature adds a scenario to a module in features/, or a module
 * to this list. Each scenario writes to a storage group of its own, depends on no other scenario, and leaves the cluster
 * healthy. So each also runs alone: `npx vitest run --project smoke -t NAME`.
 */

describe("smoke: three nodes", () => {
  const cluster = new LocalCluster();
  beforeAll(() => cluster.create(3, { data_dirs: "data,disk2" }));
  afterAll(() => cluster.destroy());

  describe("client", () => clientScenarios(cluster));
  describe("queries", () => queryScenarios(cluster));
  describe("storage", () => storageScenarios(cluster));
  describe("disks", () => diskScenarios(cluster));
  describe("schema", () => schemaScenarios(cluster));
  describe("SELECT INTO", () => selectIntoScenarios(cluster));
  describe("alerts", () => alertScenarios(cluster));
  describe("IoTDB protocol", () => iotdbScenarios(cluster));
  describe("HTTP and MQTT", () => protocolScenarios(cluster));
  describe("shell", () => shellScenarios(cluster));
  describe("tables", () => tablesScenarios(cluster));
  describe("CSV", () => csvScenarios(cluster));
  describe("TsFiles", () => loadScenarios(cluster));
  describe("monitoring", () => monitoringScenarios(cluster));
  describe("backup", () => backupScenarios(cluster));
  describe("export", () => exportScenarios(cluster));

  describe("with a separate node that requires TLS and passwords", () => {
    const secured = new SecuredNode();
    beforeAll(() => secured.start());
    afterAll(() => secured.destroy());

    describe("access", () => accessScenarios(secured));
    describe("sync", () => syncScenarios(cluster, secured));
  });
});
