import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

const TABLE = "packages/engine/test/device-table.test.ts";
const FLEET = "packages/query/test/changing-fleet.model.test.ts";

it.each([
  ["scan-table-keeps-altered-devices", TABLE, "the table follows"],
  ["ttl-class-survives-a-new-ttl", TABLE, "the table follows"],
  ["dropped-device-keeps-its-row", FLEET, "as they are now"],
  ["widened-device-keeps-its-kind", FLEET, "as they are now"],
  ["retagged-device-keeps-its-row", FLEET, "as they are now"],
  ["users-share-a-table-of-devices", FLEET, "as they are now"],
  ["partly-visible-device-shares-a-kind", FLEET, "as they are now"],
  ["alias-shared-by-a-kind", FLEET, "as they are now"],
  ["dropped-device-stands-for-its-kind", FLEET, "does not stand for"],
  ["series-order-taken-for-path-order", FLEET, "is added later"],
])("the tests of selections find the injected bug %s", async (name, file, test) => {
  await expectTestToCatch(name, file, test);
});
