/*
 * Without a credential, another machine gets only probes and static files, from every port of every program.
 * The machines are two network namespaces. The ports come from the kernel, and the calls from the product's own tables.
 */

import { globSync, readFileSync, rmSync } from "node:fs";
import { peerKeyOf } from "@ringtide/cluster";
import { readConfigFiles } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { canTest } from "../../robustness/support/capabilities.ts";
import { listeningSockets, MachinePair } from "../../robustness/support/namespaces.ts";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";
import type { Answer, Attempt, Call, Credential } from "./listeners/calls.ts";
import {
  ALL_PORTS,
  Caller,
  callsOf,
  INTERNAL,
  type ListenerName,
  PORTS,
  Programs,
  prints,
  seedOf,
} from "./listeners/programs.ts";
import { readTables } from "./listeners/tables.ts";

/** The calls that anyone may make, with their answers. They change nothing, and show no data. */
const PUBLIC: readonly RegExp[] = [
  // Probes.
  /^http GET \/(?:health|ready|safe-to-stop|ping): /,
  /^influx GET \/(?:health|ping): /,
  /^(?:client|iotdb) IoTDB (?:closeSession|testConnectionEmptyRPC|getBackupConfiguration|testInsert\w+): OK $/,
  // Static files.
  /^(?:http|influx) GET \/openapi\.json: /,
  /^http GET \/(?:console\/[\w-]+\.(?:js|css|svg|txt))?: /,
  // The console learns that it must show its login form.
  /^http (?:GET \/console\/session|POST \/console\/logout): HTTP 200 \{"release":"[\d.]+"\}$/,
];

const REFUSALS: readonly RegExp[] = [
  /^(?:UNAUTHENTICATED|NO_PERMISSION|SESSION_UNKNOWN|KEY refused|MQTT refused) /,
  /^(?:HTTP 40[13]|IoTDB 60[0-2]|PostgreSQL 28\w+) /,
  // The result of these IoTDB calls has no status.
  /^FRAME_MALFORMED \w+: Log in failed\./,
  /^HTTP 400 .*a login needs the header ringtide-console/,
];

/** A node that is starting has no users to check against, and a collector has no node. */
const REFUSALS_AT_START: readonly RegExp[] = [
  ...REFUSALS,
  /^(?:NOT_FORMED|NODE_UNKNOWN|HTTP 503) /,
  /^(?:NET_UNREACHABLE|IoTDB 706|PostgreSQL 58000) .*this node is waiting for the other seeds/,
];

const OPENS_PORT =
  /(?<!#)\b(?:create(?:Secure)?Server|createSocket|openPort|listenWhenFree|statusServer|startGateway)\(|\.listen\(|\bnew (?:\w+\.Server|PortOpener|Collector)\(|\b(?:Node\.start|HttpServer\.open)\(/;

/**
 * The source files that open a port, by program. For a new one, add its port to `PORTS` and its calls to `callsOf`, and
 * start its program in `startOthers`.
 */
const LISTENING_FILES: Readonly<Record<string, readonly string[]>> = {
  node: [
    "cluster/src/formation/keyring.ts",
    "cluster/src/node/peer-services.ts",
    "ingest/src/mqtt/endpoint.ts",
    "iotdb/src/endpoint.ts",
    "server/src/endpoints/client-endpoint.ts",
    "server/src/endpoints/http/endpoints.ts",
    "server/src/endpoints/sockets.ts",
    "server/src/program.ts",
    "sync-server/src/endpoint.ts",
  ],
  collector: ["cli/src/collector/main.ts", "export/src/collector/collector.ts"],
  SyncTool: ["cli/src/synctool/main.ts"],
  tables: ["cli/src/tables/main.ts", "tables/src/gateway.ts", "tables/src/connection/listener.ts"],
  "libraries of these programs": [
    "http/src/server.ts",
    "program/src/services/status-page.ts",
    "rpc/src/busy-ports.ts",
    "rpc/src/key-tls.ts",
    "rpc/src/listener.ts",
    "rpc/src/net.ts",
    "rpc/src/port.ts",
    "rpc/src/tls-server.ts",
  ],
  "not started: runs a collector on 127.0.0.1, which no setting changes": ["cli/src/export-parquet/programs.ts"],
  "not started: checks that a port is free, and closes it": [
    "cli/src/local-cluster/ports.ts",
    "cli/src/setup/node-config.ts",
  ],
};

const READY = "ready: clients on";
const ROOT: Credential = { user: "root", password: "the password of this test" };
/** What clients send when their user has set nothing. */
const DEFAULT_CREDENTIALS: readonly Credential[] = [
  { user: "root", password: "root" },
  { user: "root", password: "" },
];
const UNKNOWN_USER: Credential = { user: "admin", password: "admin" };
/** One call of each client port. A wrong password takes a hash to refuse, which is too slow for all calls. */
const LOGINS = / (?:OpenSession|openSession|Greet|CONNECT 5|login|GET \/(?:status|metrics|query))$/;
const OTHER_SECRET = "a-secret-that-is-not-the-one-of-this-cluster";

it("knows every source file that opens a port", () => {
  const files = globSync("*/src/**/*.ts", { cwd: `${PROJECT}/packages` });
  const ofProduct = files.filter((file) => !/^(?:testkit|common\/src\/conformance)\//.test(file));
  const listening = ofProduct.filter((file) => OPENS_PORT.test(readFileSync(`${PROJECT}/packages/${file}`, "utf8")));
  expect(listening.sort()).toEqual(Object.values(LISTENING_FILES).flat().sort());
});

function nameOf(listener: string, call: Call): string {
  switch (call.protocol) {
    case "rpc":
      return [listener, call.method, ...(call.json && "do" in call.json ? [call.json.do] : [])].join(" ");
    case "http":
      return `${listener} ${call.method} ${call.path}`;
    case "iotdb":
      return `${listener} IoTDB ${call.method}`;
    case "mqtt":
      return `${listener} CONNECT ${call.version}`;
    case "postgresql":
      return `${listener} login`;
  }
}

/** Adds the request as the console sends it, and with headers that name the node's own machine. */
function variantsOf(call: Call): Call[] {
  if (call.protocol !== "http") return [call];
  const local = { host: "localhost", "x-forwarded-for": "127.0.0.1", "x-real-ip": "127.0.0.1" };
  return [call, { ...call, headers: { "ringtide-console": "1" } }, { ...call, headers: local }];
}

function isInternal({ port }: Attempt): boolean {
  return INTERNAL.some((listener) => PORTS[listener] === port);
}

/** The handshake with the key precedes the method, so one call per port is enough. */
function withSecret(attempts: readonly Attempt[], secret: string): Attempt[] {
  const { id, bytes } = peerKeyOf(secret);
  const peerKey = { id, hex: Buffer.from(bytes).toString("hex") };
  return attempts
    .filter((attempt) => isInternal(attempt) && / (?:Ping|Beats)$/.test(attempt.name))
    .map((attempt) => ({ ...attempt, peerKey }));
}

/** An IoTDB client logs in once per connection, so one call after its login is enough. */
function withCredential(attempts: readonly Attempt[], credential: Credential): Attempt[] {
  const isSkipped = (attempt: Attempt): boolean =>
    isInternal(attempt) || / IoTDB (?!openSession|getTimeZone)/.test(attempt.name);
  return attempts.filter((attempt) => !isSkipped(attempt)).map((attempt) => ({ ...attempt, credential }));
}

/** Returns a line for each call that got neither a refusal nor a public answer. */
async function admitted(caller: Caller, attempts: readonly Attempt[], refusals = REFUSALS): Promise<string[]> {
  const answers = await caller.make(attempts);
  const lines = attempts.flatMap(({ name }, i) => {
    const { status, text } = answers[i] as Answer;
    const answer = `${status} ${text}`;
    const line = `${name}: ${answer}`;
    return refusals.some((one) => one.test(answer)) || PUBLIC.some((one) => one.test(line)) ? [] : [line];
  });
  return [...new Set(lines)];
}

describe.skipIf(!canTest("the listeners from another machine", "namespaces"))("another machine", () => {
  let directory: string;
  let machines: MachinePair;
  let owner: Caller;
  let stranger: Caller;
  /** Every call of every listener, without a credential. */
  let attempts: readonly Attempt[];

  beforeAll(async () => {
    directory = temporaryDirectory();
    machines = await MachinePair.open();
    owner = new Caller(machines.first);
    stranger = new Caller(machines.second);
    const { config } = readConfigFiles({ directory: `${PROJECT}/conf`, flags: ALL_PORTS });
    attempts = Object.entries(callsOf(await readTables(config, directory))).flatMap(([listener, calls]) => {
      const target = { host: machines.first.host, port: PORTS[listener as ListenerName], session: 1 };
      return calls.flatMap(variantsOf).map((call) => ({ ...target, name: nameOf(listener, call), call }));
    });
  });

  afterAll(async () => {
    await owner.end();
    await stranger.end();
    await machines.close();
    rmSync(directory, { recursive: true });
  });

  /** An empty secret is that of a cluster on one machine. */
  function anonymousAttempts(): Attempt[] {
    return [...attempts, ...withSecret(attempts, ""), ...withSecret(attempts, OTHER_SECRET)];
  }

  function logins(): Attempt[] {
    return attempts.filter(({ name, call }) => LOGINS.test(name) && !("headers" in call));
  }

  async function expectOnlyKnownSockets(programs: Programs): Promise<void> {
    const known = Object.values(PORTS).map((port) => `tcp ${machines.first.host}:${port}`);
    await eventually("all programs listen", async () => {
      programs.requireRunning();
      const sockets = await listeningSockets(machines.first);
      return known.every((socket) => sockets.includes(socket));
    });
    expect((await listeningSockets(machines.first)).sort()).toEqual(known.sort());
  }

  it("is refused during a start", async () => {
    const programs = new Programs(machines.first, `${directory}/starting`);
    onTestFinished(() => programs.end());
    const node = programs.node("start-node.sh", {
      seed_nodes: [machines.first, machines.second].map(seedOf).join(),
      default_replica_num: "2",
      internal_secret: "the-secret-of-two-seeds-of-which-one-never-starts",
    });
    await prints(node, "waiting for");
    programs.startOthers();
    await expectOnlyKnownSockets(programs);
    expect(await admitted(stranger, anonymousAttempts(), REFUSALS_AT_START)).toEqual([]);
    expect(node.err).not.toContain(READY);
  });

  it("cannot use the empty secret of seeds on loopback that listen on all addresses", async () => {
    const programs = new Programs(machines.first, `${directory}/loopback`);
    onTestFinished(() => programs.end());
    const node = programs.node("start-node.sh", {
      cluster_rpc_ip: "127.0.0.1",
      bind_address: "0.0.0.0",
      seed_nodes: `${seedOf({ host: "127.0.0.1" })},127.0.0.1:9005:40012:55561`,
      default_replica_num: "2",
    });
    await prints(node, "waiting for");
    expect(await admitted(stranger, anonymousAttempts().filter(isInternal))).toEqual([]);
    expect(await admitted(owner, withSecret(attempts, ""))).toContain("meta Ping: OK ");
  });

  // These tests build on each other.
  describe("beside a running node", () => {
    let programs: Programs;
    let sessions = 1;

    beforeAll(async () => {
      programs = new Programs(machines.first, `${directory}/first`);
      await prints(programs.node("start-node.sh", { seed_nodes: "self" }), READY);
      programs.startOthers();
      await expectOnlyKnownSockets(programs);
    });

    afterAll(() => programs.end());

    /** Opens a session on the node's machine, and has `others` make all calls of the client port with only its id. */
    async function expectPrivateSession(login: Partial<Attempt>, others: readonly Caller[]): Promise<void> {
      const session = ++sessions;
      const callsNamed = (names: RegExp): Attempt[] =>
        attempts.filter(({ name }) => names.test(name)).map((attempt) => ({ ...attempt, session }));
      const asOwner = (names: RegExp) => owner.make(callsNamed(names).map((attempt) => ({ ...attempt, ...login })));
      expect(await asOwner(/^client OpenSession$/)).toMatchObject([{ status: "OK" }]);
      for (const other of others)
        expect(await admitted(other, callsNamed(/^client (?:Execute|Insert|Cancel|CloseSession)$/))).toEqual([]);
      expect(await admitted(stranger, callsNamed(/^client (?!IoTDB)/))).toEqual([]);
      expect(await asOwner(/^client Execute$/)).toMatchObject([{ status: "OK" }]);
    }

    async function expectPrivateSessions(credential?: Credential): Promise<void> {
      await expectPrivateSession({ credential, sessionKey: "0123456789abcdef0123456789abcdef" }, [stranger, owner]);
      // A client of 0.6.0 has no key, so its session belongs to its host.
      await expectPrivateSession({ credential }, [stranger]);
    }

    async function clusterSecret(): Promise<string> {
      const { code, out, err } = await programs.run("secret.sh", []);
      expect(code, err).toBe(0);
      return out.trim();
    }

    it("is refused with the default settings", async () => {
      expect(await admitted(stranger, anonymousAttempts())).toEqual([]);
      for (const credential of DEFAULT_CREDENTIALS)
        expect(await admitted(stranger, withCredential(attempts, credential)), JSON.stringify(credential)).toEqual([]);
      expect(await admitted(stranger, withCredential(logins(), UNKNOWN_USER))).toEqual([]);
    });

    it("cannot use a session of root without a password", () => expectPrivateSessions());

    it("is refused when root has a password", async () => {
      const result = await programs.run("set-root-password.sh", [], { RINGTIDE_NEW_PASSWORD: ROOT.password });
      expect(result).toMatchObject({ code: 0 });
      expect(await admitted(stranger, anonymousAttempts())).toEqual([]);
    });

    it("cannot use a session that was opened with the password", () => expectPrivateSessions(ROOT));

    it("is admitted by every listener with the password or the secret, so the refusals above are no accident", async () => {
      const lines = await admitted(stranger, [
        ...withCredential(attempts, ROOT),
        ...withSecret(attempts, await clusterSecret()),
      ]);
      const served = [
        "meta Ping: OK",
        "meta heartbeats Beats: CLUSTER_MISMATCH",
        "data Ping: OK",
        "data heartbeats Beats: CLUSTER_MISMATCH",
        "client Operate groups: OK",
        "client IoTDB getTimeZone: OK",
        "iotdb IoTDB getTimeZone: OK",
        "http GET /metrics: HTTP 200",
        "influx GET /query: HTTP 400",
        "mqtt CONNECT 5: OK",
        "sync Greet: UNSUPPORTED",
        "collector GET /status: HTTP 200",
        "SyncTool GET /status: HTTP 200",
        "tables login: OK",
      ];
      expect(served.filter((start) => !lines.some((line) => line.startsWith(start)))).toEqual([]);
      await expectOnlyKnownSockets(programs);
    });

    it("joins only with the value of 'ringtide secret', and is told so", async () => {
      const second = new Programs(machines.second, `${directory}/second`);
      onTestFinished(() => second.end());
      const seeds = { seed_nodes: seedOf(machines.first) };
      for (const secret of [{}, { internal_secret: OTHER_SECRET }]) {
        const node = second.node("add-node.sh", { ...seeds, ...secret });
        await eventually(
          "add-node.sh ends or is ready",
          () => node.child.exitCode !== null || node.err.includes(READY),
        );
        expect(node.err).not.toContain(READY);
        expect(await node.finished()).toMatchObject({
          code: 1,
          err: expect.stringMatching(/^(?=.*ringtide secret)(?=.*internal_secret)/m),
        });
      }
      await prints(second.node("add-node.sh", { ...seeds, internal_secret: await clusterSecret() }), READY);
    });
  });
});
