import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { Minio } from "@ringtide/object-store/test/minio";
import { eventually, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { acknowledgedBy, compareWithWriters, restoreCluster, succeeded } from "../../support/backups.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { type Finished, PROJECT, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";
import { Writer } from "../../support/writers.ts";

const directory = temporaryDirectory();
afterAll(() => rmSync(directory, { recursive: true }));

const random = new SeededRandom(SEED);
const keyFile = join(directory, "backup.key");
writeFileSync(keyFile, `${Buffer.from(random.bytes(32)).toString("hex")}\n`, { mode: 0o600 });

/** Runs a script, and strips the progress lines that it prints when it takes longer than 5 s. */
async function run(...call: Parameters<typeof runScript>): Promise<Finished> {
  const finished = await runScript(...call);
  return { ...finished, err: finished.err.replace(/^.* of .*\/s, about .* left\n/gm, "") };
}

const at = ({ nodes: [node] }: LocalClusterState) => ["-h", node?.rpc ?? ""];
const rowsOf = async (session: Session, statement: string) =>
  (await (await session.execute(statement)).toArray()).map(({ time, values }) => [time, ...values].join(" ").trim());
const objectsIn = (store: string) => readdirSync(`${store}/objects`).map((name) => `${store}/objects/${name}`);

it("an encrypted backup to S3 under load restores all rows and users to a different number of nodes", async (test) => {
  const s3 = await Minio.start();
  if (s3 === undefined) return test.skip();
  onTestFinished(() => s3.end());
  const { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY } = s3.credentials;
  const env = { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_ENDPOINT_URL: `http://127.0.0.1:${s3.port}` };
  const [url, key] = [`s3://${s3.bucket}/plant`, ["--key-file", keyFile]];
  const old = await startTestCluster();
  onTestFinished(() => endTestCluster(old));
  const root = { user: "root", password: "a new password" };
  const open = await connect({ addresses: rpcAddresses(old) });
  await open.execute(`ALTER USER root SET PASSWORD '${root.password}'`).finally(() => open.close());
  const writers = [1, 2, 3, 4, 5, 6].map((i) => new Writer(`root.plant.d${i}`, rpcAddresses(old), 20, root));
  const everyNodeSupports = async (address: string) =>
    (await connect({ addresses: [address], ...root })).close().then(() => true);
  for (const address of rpcAddresses(old))
    await eventually("the password holds", () => everyNodeSupports(address).catch(() => false));
  for (const writer of writers) await writer.start();
  await eventually("rows are written", async () => acknowledgedBy(writers).every((rows) => rows >= 100));
  const before = acknowledgedBy(writers);
  const backUp = (password: string) =>
    run("backup.sh", ["--to", url, ...key, ...at(old), "-u", "root", "-pw", password], { env });
  expect(await backUp("wrong")).toMatchObject({ code: 1, err: expect.stringMatching(/^UNAUTHENTICATED/) });
  const made = await backUp(root.password);
  for (const writer of writers) await writer.stop();
  expect(made).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^backup 1 is complete up to .*: 3 groups/),
    err: "",
  });
  await endTestCluster(old);
  const restored = await restoreCluster({ nodes: 2, words: ["--from", url, ...key], env });
  onTestFinished(() => endTestCluster(restored));
  const addresses = rpcAddresses(restored);
  await expect(connect({ addresses })).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  expect(await compareWithWriters({ addresses, ...root }, writers, before)).toHaveLength(writers.length);
});

describe("with one node", () => {
  let state: LocalClusterState;
  let session: Session;
  let stores = 0;
  const newStore = () => join(directory, `store ${++stores}`);
  const backUp = (store: string, ...words: string[]) => run("backup.sh", ["--to", store, ...at(state), ...words]);
  const into = (store: string, ...words: string[]) =>
    run("restore.sh", ["--from", store, "--into", state.nodes[0]?.rpc ?? "", ...words]);

  beforeAll(async () => {
    state = await startTestCluster({ nodes: 1, flags: { timestamp_precision: "us" } });
    session = await connect({ addresses: rpcAddresses(state) });
    // Random values do not compress, so the data file is backed up in several pieces.
    for (let tablet = 0; tablet < 10; tablet++) {
      const times = Array.from({ length: 100_000 }, (_, row) => tablet * 100_000 + row);
      const values = new BigInt64Array(new Uint32Array(2 * times.length).map(() => random.uint32()).buffer);
      await session.insert(
        tabletFromArrays({ device: "root.noise.d", times, columns: [{ name: "s", type: "INT64", values }] }),
      );
    }
  });
  afterAll(async () => {
    await session?.close();
    await endTestCluster(state);
  });

  it("a storage group that was deleted by mistake is restored next to newer rows, as the manual shows", async () => {
    const store = newStore();
    for (const statement of [
      "CREATE TIMESERIES root.plant.pump.unused WITH DATATYPE=INT32, ENCODING=RLE",
      `INSERT INTO root.plant.pump(time, speed, "o.k") VALUES (1, 10, true), (2, 20, false), (3, 99, true), (4, 40, true)`,
      "FLUSH",
      "INSERT INTO root.plant.pump(time, speed, note) VALUES (3, 30, 'it''s \\n late')",
      "DELETE FROM root.plant.pump.* WHERE time = 4",
      "SET TTL TO root.plant 86400000",
      "SET TTL TO root.plant.pump INF",
    ])
      await session.execute(statement);
    const [rows, series] = [
      await rowsOf(session, "SELECT * FROM root.plant.pump"),
      await rowsOf(session, "SHOW TIMESERIES root.plant"),
    ];
    expect((await backUp(store)).err).toMatch(/^the backup is not encrypted: .*all rows and password hashes/);
    expect(statSync(store).mode & 0o007, "others may not read it").toBe(0);
    await session.execute("DELETE STORAGE GROUP root.plant");
    await succeeded(backUp(store));
    await session.execute("INSERT INTO root.plant.pump(time, speed) VALUES (9, 90)");
    const { out: listed } = await run("backup.sh", ["list", "--from", store]);
    expect(listed).toMatch(/^backup +has all up to +and deletions up to +size +cluster\n +1 .* MiB +default .*\n +2 /);
    expect((await into(store, "-sg", "root.plant")).err).toMatch(
      /^BACKUP_REFUSED: backup 2 has no database at root.plant \(it has: root.noise/,
    );
    expect(await into(store, "-sg", "root.plant", "--backup", "1")).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^wrote 7 points of 4 series to root.plant, from backup 1 of /),
      // Without the pump's own TTL, following the advice would delete its rows.
      err: expect.stringMatching(/SET TTL TO root.plant.pump INF\n.*SET TTL TO root.plant 86400000ms\n/),
    });
    expect(await rowsOf(session, "SELECT * FROM root.plant.pump WHERE time < 9")).toEqual(rows);
    expect(await rowsOf(session, "SELECT speed FROM root.plant.pump WHERE time > 2")).toEqual(["3 30", "9 90"]);
    expect(await rowsOf(session, "SHOW TIMESERIES root.plant")).toEqual(series);

    await session.execute("CREATE TIMESERIES root.old.pump.note INT32");
    const part = await into(
      store,
      "-sg",
      "root.plant",
      "--backup",
      "1",
      "--as",
      "root.old",
      "--since",
      "2",
      "--until",
      "1970-01-01T00:00:00.000004",
    );
    expect(part).toMatchObject({
      code: 1,
      err: expect.stringMatching(/^skipped root.old.pump.note: TYPE_MISMATCH/m),
    });
    expect(await rowsOf(session, "SELECT speed FROM root.old.pump")).toEqual(["2 20", "3 30"]);
    await succeeded(
      into(store, "-sg", "root.plant.pump.speed", "--backup", "1", "--as", "root.one.d.s", "--until", "2"),
    );
    expect(await rowsOf(session, "SELECT * FROM root.one.**")).toEqual(["1 10"]);
  });

  it("a partial restore with a lost file overwrites no current value, and reports the loss", async () => {
    const store = newStore();
    const write = (value: number) => session.execute(`INSERT INTO root.v.d(time, s) VALUES (5000000, ${value})`);
    await write(1);
    await succeeded(backUp(store));
    const before = objectsIn(store);
    await write(2);
    await succeeded(backUp(store));
    const added = objectsIn(store).filter((path) => !before.includes(path));
    // Find the new data file among these objects: verify names its rows when it is missing.
    for (const path of added) {
      const bytes = readFileSync(path);
      rmSync(path);
      if (/which holds 1 point /.test((await run("backup.sh", ["verify", "--newest", "--from", store])).out)) break;
      writeFileSync(path, bytes);
    }
    expect((await into(store, "-sg", "root.v")).err).toContain("BACKUP_DAMAGED");
    expect((await into(store, "-sg", "root.v", "--accept-loss")).err).toMatch(/^CONFIG_CONFLICT: .* requires --as/);
    expect(await into(store, "-sg", "root.v", "--accept-loss", "--as", "root.w")).toMatchObject({ code: 1 });
    expect(await rowsOf(session, "SELECT s FROM root.v.d, root.w.d")).toEqual(["5000000 2 1"]);
    await succeeded(into(store, "-sg", "root.v", "--until", "100"));
    expect(await into(store, "-sg", "root.v.mistyped", "--backup", "1")).toMatchObject({
      code: 1,
      err: "backup 1 has no series at root.v.mistyped\n",
    });
  });

  it("an interrupted backup is not listed and releases its hard links; the next reuses its uploads", async () => {
    const store = newStore();
    await session.execute("INSERT INTO root.small.d(time, s) VALUES (1, 1)");
    const slow = new Script("backup.sh", ["--to", store, ...at(state), "--bytes-per-second", "100000"]);
    onTestFinished(() => slow.end());
    const hasPiece = () =>
      existsSync(`${store}/objects`) && readdirSync(`${store}/objects`).some((name) => /-\d{7}$/.test(name));
    await eventually("a piece is sent", async () => hasPiece());
    slow.child.kill("SIGINT");
    expect(await slow.finished()).toMatchObject({ code: 130, err: expect.stringContaining("again to resume") });
    expect(readdirSync(`${state.nodes[0]?.dataDirectory}/backup-links`)).toEqual([]);
    expect(JSON.parse((await run("backup.sh", ["list", "--from", store, "--json"])).out)).toEqual({
      backups: [],
    });
    await succeeded(backUp(store));
    const again = JSON.parse((await backUp(store, "--json")).out) as { sizeBytes: number };
    expect(again).toMatchObject({ backup: 2, sentBytes: 0 });
    const { out } = await run("backup.sh", ["tidy", "--from", store, "--keep", "1"]);
    expect(out).toMatch(/^removed backup 1 and 7.0 MiB; kept 1 backup/);
    expect(objectsIn(store).reduce((sum, path) => sum + statSync(path).size, 0)).toBeLessThan(again.sizeBytes + 1000);
    const metrics = await (
      await fetch(`http://127.0.0.1:${addressOf(state.nodes[0]?.rpc ?? "").port + 1}/metrics`)
    ).text();
    expect(metrics).toContain(`ringtide_backup_size_bytes ${again.sizeBytes}\n`);
  });

  it("verify exits with 0 for an intact backup, 1 for a damaged one, and 2 when it cannot tell", async () => {
    const store = newStore();
    const verify = async (...words: string[]) => {
      const { code, out, err } = await run("backup.sh", ["verify", "--from", store, ...words]);
      return `${code} ${out}${err}`;
    };
    expect(await verify()).toMatch(/^2 BACKUP_REFUSED: .* has no backups/);
    await succeeded(backUp(store, "--key-file", keyFile));
    const key = ["--key-file", keyFile];
    expect(await verify(...key, "--deep")).toBe("0 backup 1: all files are intact\n");
    expect(await verify()).toMatch(/^2 BACKUP_REFUSED: .*--key-file/);
    expect(await verify(...key, "--shallow")).toMatch(/^2 Unknown argument: shallow/);
    const [largest = ""] = objectsIn(store).sort((a, b) => statSync(b).size - statSync(a).size);
    const bytes = readFileSync(largest);
    writeFileSync(largest, bytes.with(5000, (bytes[5000] ?? 0) ^ 1));
    expect(await verify(...key)).toMatch(/^0 /);
    expect(await verify(...key, "--deep")).toMatch(
      /^1 backup 1: objects\/\S+ is corrupted: .* which holds 1,000,0\d\d points of \d devices? from /,
    );
    truncateSync(largest, 100);
    expect(await verify(...key)).toMatch(/^1 backup 1: objects\/\S+ is truncated or corrupted: it has 100 bytes/);
  });

  it("a local cluster starts from a backup, with the settings that its rows need", async () => {
    const [store, look] = [newStore(), join(directory, "look")];
    await succeeded(backUp(store));
    const [ports] = await portsFor(1);
    const start = ["start", "--dir", look, "--nodes", "1", "--base-port", `${ports?.meta}`, "--from", store];
    onTestFinished(() => endTestCluster({ ...state, directory: look }));
    await succeeded(run("local-cluster.sh", start));
    const other = await connect({ addresses: [`127.0.0.1:${ports?.rpc}`] });
    onTestFinished(() => other.close());
    const statement = "SELECT count(s), min_value(s), max_value(s), sum(s) FROM root.noise.d";
    expect(await rowsOf(other, statement)).toEqual(await rowsOf(session, statement));
    expect(await run("local-cluster.sh", start)).toMatchObject({
      code: 1,
      err: expect.stringContaining("--from requires a new --dir"),
    });
    const own = ["--from", store, "-c", `${PROJECT}/conf`, "--data_dirs", `${look}/node-1/data`];
    expect(await run("restore.sh", [...own, "--if-empty"])).toMatchObject({
      code: 0,
      out: expect.stringContaining("nothing was restored"),
    });
    expect((await run("restore.sh", own)).err).toMatch(/^CONFIG_CONFLICT: .*timestamp_precision=us/);
  });

  it("needs MAINTAIN and READ_TIMESERIES on root", async () => {
    const grants = { keeper: ["MAINTAIN", "READ_TIMESERIES"], reader: ["READ_TIMESERIES"], admin: ["MAINTAIN"] };
    const said: Record<string, string> = {};
    for (const [user, privileges] of Object.entries(grants)) {
      await session.execute(`CREATE USER ${user} 'secret'`);
      await session.execute(`GRANT USER ${user} PRIVILEGES ${privileges.join(", ")} ON root`);
      if (user === "admin") await session.execute("GRANT USER admin PRIVILEGES READ_TIMESERIES ON root.noise");
      const store = newStore();
      const { code, err } = await backUp(store, "-u", user, "-pw", "secret", "--key-file", keyFile);
      said[user] = `${code} ${existsSync(store)} ${err.trim()}`;
    }
    expect(said).toEqual({
      keeper: "0 true ",
      reader: expect.stringMatching(/^1 false NO_PERMISSION: .*MAINTAIN/),
      admin: expect.stringMatching(/^1 false NO_PERMISSION: .*READ_TIMESERIES/),
    });
    const audited = () => readFileSync(state.nodes[0]?.logFile ?? "", "utf8").match(/^.*"keeper".*audit: order.*$/gm);
    await eventually("two plans and the links are audited", async () => (audited()?.length ?? 0) >= 3);
  });

  it("accepts the root of a file system, and rejects directories with other files and empty arguments", async () => {
    const [top, photos] = [newStore(), newStore()];
    mkdirSync(`${top}/lost+found`, { recursive: true });
    writeFileSync(`${top}/lost+found/#12`, "");
    chmodSync(`${top}/lost+found`, 0o700);
    await succeeded(backUp(top));
    mkdirSync(`${photos}/My Pictures`, { recursive: true });
    writeFileSync(`${photos}/My Pictures/\u001b[2J.jpg`, "");
    const { err } = await backUp(photos);
    expect(err).toMatch(/^BACKUP_REFUSED: .* contains other files, such as My Pictures\//);
    expect(err).not.toContain("\u001b");
    expect(readdirSync(photos)).toEqual(["My Pictures"]);
    const inside = await backUp(`${state.nodes[0]?.dataDirectory}/backups/plant`);
    expect(inside.err).toMatch(/^BACKUP_REFUSED: .* is the data directory of a node/);
    expect((await backUp("")).err).toMatch(/is empty|Not enough arguments/);
    expect((await backUp(top, "--key-file", "")).err).toMatch(/is empty|Not enough arguments/);
  });
});
