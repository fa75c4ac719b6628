import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Ask, throughEndpoint, throughSession } from "../../manuals/answers.ts";
import { difference } from "../../manuals/differences.ts";
import { makeData } from "../../manuals/plant.ts";
import { type Example, FILES, REFUSED, readExamples } from "../../manuals/read.ts";
import { rpcAddresses } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { PROJECT } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/*
 * Runs the queries from the manuals of IoTDB 0.12, 0.13, 1.3 and 2.0 (tree model), through our own client and as the
 * clients of each release. Each result must equal the one printed in the manual.
 */

const ZONE = "+08:00";
const RELEASES = { "0.12": "V_0_12", "0.13": "V_0_13", "1.0": "V_1_0" };

let state: LocalClusterState | undefined;
let session: Session;
const clients: IotdbClient[] = [];
const askers = new Map<string, Ask>();

beforeAll(async () => {
  state = await sharedCluster({ nodes: 1 });
  session = await connect({ addresses: rpcAddresses(state), zone: ZONE });
  askers.set("ringtide", throughSession(session));
  for (const [release, version] of Object.entries(RELEASES)) {
    const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", version);
    await client.call("setTimeZone", { request: { zone: ZONE } });
    clients.push(client);
    askers.set(release, throughEndpoint(client));
  }
});

afterAll(async () => {
  for (const client of clients) client.close();
  await session.close();
});

async function differencesIn(example: Example): Promise<readonly string[]> {
  await makeData(session, example);
  const found: string[] = [];
  for (const shown of example.statements)
    for (const asker of shown.askers) {
      const answer = await askers.get(asker)?.(shown.sql);
      const other = answer && difference(shown, answer, asker !== "ringtide");
      if (other !== undefined) found.push(`${asker}: ${shown.sql}\n  ${other}`);
    }
  return found;
}

describe.each(FILES)("the manuals' examples in %s", (file) => {
  it.each(readExamples(file))("$name", async (example) => {
    expect(await differencesIn(example)).toEqual([]);
  });
});

describe("examples in the manuals that Ringtide rejects", () => {
  const page = readFileSync(`${PROJECT}/docs/iotdb-compatibility.md`, "utf8");

  it.each(readExamples(REFUSED))("$name: has a reason in our manual", async (example) => {
    expect(page).toContain(example.name);
    expect(await differencesIn(example)).toEqual([]);
  });
});
