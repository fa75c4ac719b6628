/** A cluster of the previous release on several machines closes its ports during its rolling upgrade. */

import { type ConnectOptions, connect, type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { DATA_SERVICE, META_SERVICE, readClusterSecret } from "@ringtide/cluster";
import { asRingtideError, nullLogger } from "@ringtide/common";
import { createDisk, createMetrics, systemClock } from "@ringtide/common/node";
import { type Certificates, createNet } from "@ringtide/rpc";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import type { NodeProcess, Settings, Version } from "../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { authority, CertificateDirectory, certificatesOf } from "../support/tls.ts";
import { Writer } from "../support/writers.ts";
import { PREVIOUS } from "./support/releases.ts";
import { nodesOnSeparateMachines } from "./support/separate-machines.ts";

const hasNamespaces = canTest("the upgrade of a cluster on several machines", "namespaces");

const SHORT_SECRET = "short-but-configured";
const USER = { user: "writer", password: "the writer's password" };
const HOLD = ["--hold_upgrade_at", PREVIOUS.number];

type Login = Omit<ConnectOptions, "addresses">;

interface Protection {
  readonly secret?: string;
  readonly usesTls?: boolean;
}

/** Three nodes of the previous release under write load. `root` has no password. */
class Site {
  readonly members: readonly NodeProcess[];
  readonly joining: NodeProcess;
  readonly first: NodeProcess;
  readonly asRoot: Login;
  readonly #secret: string;
  readonly #certificates: Certificates | undefined;
  readonly #writers: readonly Writer[];

  private constructor(members: readonly NodeProcess[], joining: NodeProcess, secret: string, tls?: Certificates) {
    this.members = members;
    this.joining = joining;
    this.first = members[0] as NodeProcess;
    this.#secret = secret;
    this.#certificates = tls;
    this.asRoot = { ...NO_TIMEOUTS, ...(tls !== undefined && { tls: { authorities: authority.certificate } }) };
    const addresses = members.map(({ rpc }) => rpc);
    this.#writers = ["a", "b", "c"].map(
      (name) => new Writer(`root.plant.${name}`, addresses, 5, { ...this.asRoot, ...USER }),
    );
  }

  static async start({ secret = "", usesTls = false }: Protection): Promise<Site> {
    let certificates: Certificates | undefined;
    const { members, joining } = await nodesOnSeparateMachines(async (hosts) => {
      const settings: Settings = secret === "" ? {} : { internal_secret: secret };
      if (!usesTls) return settings;
      const directory = new CertificateDirectory();
      certificates = await certificatesOf({ hosts }, directory);
      return { ...settings, tls: "required", ...directory.files };
    });
    const site = new Site(members, joining, secret, certificates);
    await Promise.all(members.map((node) => node.startAs("released")));
    await site.run("CREATE DATABASE root.plant", site.asRoot);
    await site.run(`CREATE USER ${USER.user} "${USER.password}"`, site.asRoot);
    await site.run(`GRANT USER ${USER.user} PRIVILEGES ALL ON root`, site.asRoot);
    for (const writer of site.#writers) await writer.start();
    return site;
  }

  async run(sql: string, login: Login): Promise<unknown[][]> {
    const session = await connect({ addresses: [this.first.rpc], ...login });
    try {
      const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
      return rows.map(({ time, values }) => [Number(time), ...values]);
    } finally {
      await session.close();
    }
  }

  /** Restarts the nodes one at a time, each once all writers are served again. */
  async restart(nodes: readonly NodeProcess[], version: Version, args: readonly string[] = []): Promise<void> {
    for (const node of nodes) {
      await node.stop();
      await node.startAs(version, args);
      await this.writersGoOn();
    }
  }

  async writersGoOn(): Promise<void> {
    const nowMs = performance.now();
    await expect.poll(() => this.#writers.every(({ acknowledgedSentMs }) => acknowledgedSentMs > nowMs)).toBe(true);
  }

  async findings(): Promise<string> {
    const { problems, remarks } = await operate<DoctorReport>(
      parseAddress(this.first.rpc),
      { do: "doctor" },
      this.asRoot,
    );
    return JSON.stringify([problems, remarks]);
  }

  /** For each internal port, whether it refuses a caller that has all that a node of the previous release had. */
  refusals(): Promise<boolean[]> {
    const certificates = this.#certificates;
    const tls = certificates === undefined ? {} : { tls: { certificates, isOptional: false } };
    const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock, ...tls });
    const refuses = async (host: string, port: number, service: string): Promise<boolean> => {
      const metadata = { "ringtide-secret": this.#secret };
      const options = { service, metadata, maxMessageBytes: 1024, connectTimeoutMs: HANG_LIMIT_MS };
      const connection = net.connect({ host, port }, options);
      onTestFinished(() => connection.close());
      return connection.unary("Echo", new Uint8Array(0), { timeoutMs: HANG_LIMIT_MS }).then(
        () => false,
        (error: unknown) => asRingtideError(error).message.includes("that have the cluster secret"),
      );
    };
    return Promise.all(
      this.members.flatMap(({ spec: { host, ports } }) => [
        refuses(host, ports.meta, META_SERVICE),
        refuses(host, ports.data, DATA_SERVICE),
      ]),
    );
  }

  /** Fails if a write has failed, or if the stored rows differ from the acknowledged ones. */
  async requireAllWrites(): Promise<void> {
    await this.writersGoOn();
    for (const writer of this.#writers) await writer.stop();
    for (const { device, acknowledged } of this.#writers)
      expect(await this.run(`SELECT v FROM ${device}`, { ...this.asRoot, ...USER })).toEqual([...acknowledged]);
  }
}

it.runIf(hasNamespaces).each<[string, Protection]>([
  ["without a secret", {}],
  ["with a secret", { secret: SHORT_SECRET }],
  ["with tls=required", { usesTls: true }],
  ["with tls=required and a short secret", { usesTls: true, secret: SHORT_SECRET }],
])("a cluster %s is upgraded under load, loses no write, and ends closed", async (_, protection) => {
  const site = await Site.start(protection);
  const { members, first, joining } = site;
  await site.restart(members.slice(0, 2), "today");
  await site.run("SHOW DATABASES", site.asRoot);
  await expect.poll(() => site.findings()).toContain("clients-will-be-refused");
  expect(await site.refusals()).not.toContain(true);

  await site.restart(members.slice(2), "today");
  await expect.poll(() => site.refusals()).not.toContain(false);
  await expect(site.run("SHOW DATABASES", site.asRoot)).rejects.toThrow("set-root-password");
  const secrets = await Promise.all(members.map((node) => readClusterSecret(createDisk(), node.dataDirectory)));
  const [secret = ""] = secrets;
  expect(secrets).toEqual([secret, secret, secret]);
  // A short secret must not take the place of certificates.
  const kept = protection.usesTls === true ? undefined : protection.secret;
  expect(secret).toEqual(kept ?? expect.stringMatching(/^.{32,}$/));

  // A restart with the old configuration does not reopen a node.
  await site.restart([first], "today");
  expect(await site.refusals()).not.toContain(false);
  joining.startWith({ settings: { internal_secret: secret } });
  await joining.prints("ready: clients on");
  await site.requireAllWrites();
});

it.runIf(hasNamespaces)("a held cluster stays open, says so, and returns to the previous release", async () => {
  const site = await Site.start({});
  await site.restart(site.members, "today", HOLD);
  await expect.poll(() => site.findings()).toMatch(/upgrade-held/);
  expect(await site.findings()).toMatch(/"no-secret".*remove hold_upgrade_at/);
  expect(await site.refusals()).not.toContain(true);
  await site.run("SHOW DATABASES", site.asRoot);

  await site.restart(site.members, "released");
  await site.requireAllWrites();
});
