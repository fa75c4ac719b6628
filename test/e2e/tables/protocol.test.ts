import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority, createCertificate } from "@ringtide/certs";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { hasPostgres, type Server, startGateway, startPostgres, type Tables, tablesOn, textRows } from "./support.ts";
import { CONVERSATIONS, converse, FILES, frame, LOGIN, queries, startup } from "./wire.ts";

let tables: Tables;
beforeAll(async () => {
  tables = await tablesOn(await sharedCluster({ nodes: 1 }), { files: FILES });
});
afterAll(() => tables.stop());

const afterLogin = (responses: string[]): string[] => responses.slice(responses.indexOf('Z "I"') + 1);

describe.runIf(hasPostgres())("the responses equal PostgreSQL's", () => {
  let postgres: Server;
  beforeAll(async () => {
    postgres = await startPostgres();
    const client = await postgres.connect();
    await client.query("CREATE SCHEMA files; CREATE TABLE files.t AS SELECT generate_series(1, 4)::int8 AS n");
  });
  afterAll(() => postgres.stop());

  test.each(Object.entries(CONVERSATIONS))("%s", async (_name, messages) => {
    const expected = afterLogin(await converse(postgres.port, [startup("postgres"), ...messages]));
    expect(afterLogin(await converse(tables.port, [...LOGIN, ...messages]))).toEqual(expected);
  });

  test("a newer version of the protocol", async () => {
    const [expected] = await converse(postgres.port, [startup("postgres", 0x3_0002)]);
    expect((await converse(tables.port, [startup("ringtide", 0x3_0002)]))[0]).toBe(expected);
  });
});

test("a prepared statement keeps the types of its parameters when a column is widened", async () => {
  const client = await tables.connect();
  const binaryFive = Buffer.from("0000000000000005", "hex");
  const query = { name: "s", text: "SELECT count(*) FROM files.sizes WHERE n < $1", values: [binaryFive] };
  for (const first of ["1", "1.5"]) {
    writeFileSync(join(tables.filesDirectory, "sizes.csv"), `n\n${first}\n9000000000\n`);
    expect((await client.query(query)).rows).toEqual([{ count: "1" }]);
  }
});

test("with a certificate, clients must use TLS", async () => {
  const validity = { fromMs: Date.now() - 60_000, days: 1 };
  const authority = await createAuthority(validity);
  const { certificate, key } = await createCertificate(authority, ["localhost", "127.0.0.1"], validity);
  const file = join(temporaryDirectory(), "server.pem");
  writeFileSync(file, certificate + key, { mode: 0o600 });
  const flags = ["--listen-cert", file, "--listen-key", file];
  const gateway = await startGateway(rpcAddresses(tables.cluster), { flags });
  onTestFinished(() => gateway.stop());
  await expect(gateway.connect()).rejects.toThrow("requires TLS");
  await expect(gateway.connect({ ssl: true })).rejects.toThrow("certificate");
  expect(await converse(gateway.port, [Buffer.from("0000000804d2162f", "hex"), ...LOGIN])).toEqual(["E SFATAL,C08P01"]);
  expect(await textRows(await gateway.connect({ ssl: { ca: authority.certificate } }), "SELECT 1")).toEqual([["1"]]);
});

/** Replaces, inserts or removes a few bytes. */
function mutate(bytes: Buffer, random: SeededRandom): Buffer {
  const at = random.below(bytes.length);
  const from = random.below(bytes.length);
  const inserted = random.pick([
    random.bytes(1),
    Buffer.from(random.pick([..."'\"();$\\-*09 "])),
    bytes.subarray(from, from + random.below(9)),
  ]);
  const removed = random.chance(0.7) ? inserted.length : random.below(4);
  const mutated = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + removed)]);
  return mutated.equals(bytes) ? mutate(bytes, random) : mutated;
}

function replaceQuery(message: Buffer): Buffer[] {
  if (!message.includes("SELECT")) return [message];
  const body = message.toString("latin1", 5).replace(/\0[^\0]*SELECT[^\0]*/, "\0SHOW timezone");
  return message.toString("latin1", 0, 1) === "P" ? [frame("P", Buffer.from(body, "latin1"))] : [];
}

test(`mutated messages cause no crash, hang or internal error (seed ${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const all = Object.values(CONVERSATIONS);
  // An engine is much slower than the gateway, so most conversations use statements that the gateway answers.
  const withoutEngine = all.map((messages) => messages.flatMap(replaceQuery));
  // A mutated length would otherwise leave the server waiting for more bytes.
  const padding = Buffer.alloc(2 ** 20);
  const mutateBody = (message: Buffer): Buffer => {
    const type = message.toString("latin1", 0, 1);
    // Most changes to messages other than Query close the connection.
    if (!random.chance(type === "Q" ? 0.9 : 0.003)) return message;
    if (type !== "Q") return frame(type, mutate(message.subarray(5), random));
    const text = mutate(message.subarray(5, -1), random).filter((byte) => byte !== 0);
    return frame(type, Buffer.from(text), "");
  };
  for (let processed = 0; processed < amount(2000, 100_000); ) {
    const messages = Array.from({ length: 50 }, () => random.pick(random.chance(0.002) ? all : withoutEngine)).flat();
    const last = mutate(random.pick(messages), random);
    const sent = messages.map(mutateBody);
    const responses = await converse(tables.port, [...LOGIN, ...sent, last, padding]);
    expect(responses).toContain('Z "I"');
    expect(responses.filter((response) => /^E .*C(XX|58)000/.test(response))).toEqual([]);
    // Messages after a fatal error do not count. Each Query and Sync before it has a ReadyForQuery.
    let answered = afterLogin(responses).filter((response) => response.startsWith("Z")).length;
    for (const [index, message] of sent.entries()) {
      if (answered > 0 && message !== messages[index]) processed++;
      if ("QS".includes(message.toString("latin1", 0, 1))) answered--;
    }
    await converse(tables.port, [mutate(startup("ringtide"), random), padding.subarray(0, 10_000)]);
  }
  expect(afterLogin(await converse(tables.port, [...LOGIN, ...queries("TABLE files.t")]))).toContain(
    'C "SELECT 4\\u0000"',
  );
  expect(tables.log()).not.toContain("unexpected error");
});
