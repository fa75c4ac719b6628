import { type ConnectOptions, fetchStatus, operate } from "@ringtide/client";
import { asRingtideError, type Connection, ENDPOINTS, parseAddress } from "@ringtide/common";
import {
  CancelRequest,
  CLIENT_PROTOCOL,
  CLIENT_SERVICE,
  CloseSessionRequest,
  decodeMessage,
  ExecuteRequest,
  encodeMessage,
  InsertRequests,
  InsertResponses,
  OpenSessionRequest,
  SESSION_KEY,
} from "@ringtide/proto";
import { describe, expect, it } from "vitest";
import { SimCluster, type SimClusterOptions } from "../src/sim/sim-cluster.ts";
import { clientAddress } from "../src/sim/sim-config.ts";
import type { SimNode } from "../src/sim/sim-node.ts";

const LIMIT_MS = 120_000;
const HELD = { hold_upgrade_at: "0.6.0" };
const REFUSED = /^NO_PERMISSION: .*set-root-password/;
const UNCONFIRMED = /^NET_UNREACHABLE: /;

/** A cluster in which each node has a machine of its own, and `stranger` is another one. */
async function start(options: Partial<SimClusterOptions> = {}) {
  const cluster = new SimCluster({ seed: 1, nodes: 3, ...options });
  for (const node of cluster.nodes) node.isOwnMachine = (host) => host === node.name;
  await cluster.form();
  const stranger = cluster.addClientProcess();
  const run = <T>(work: Promise<T>) => cluster.runFor(work, LIMIT_MS);
  const outcomeOf = (work: Promise<unknown>) =>
    run(
      work.then(
        () => "served",
        (error: unknown) => `${asRingtideError(error).code}: ${asRingtideError(error).message}`,
      ),
    );
  const processAt = ({ machine }: SimNode) => machine.process ?? expect.unreachable();
  const connect = (node: SimNode, how: Partial<ConnectOptions> = {}, process = stranger) =>
    cluster.connect({ addresses: [clientAddress(node.name)], retryTimeoutMs: 2000, ...how }, process);
  const first = cluster.node(0);
  const sql = async (statement: string) => {
    const { session } = await run(connect(first, {}, processAt(first)));
    await run(session.execute(statement));
  };
  const sessionsOf = ({ node }: SimNode) => node?.sessions ?? expect.unreachable();
  const logIn = (node: SimNode, from: string, how: object = {}) =>
    outcomeOf(sessionsOf(node).logIn({ user: "", password: "", from: `${from}:1`, endpoint: "client", ...how }));
  const problems = async () => {
    const address = parseAddress(clientAddress(first.name));
    return (await run(operate(address, { do: "doctor" }, { net: processAt(first).net }))).problems;
  };
  return { cluster, first, stranger, run, outcomeOf, processAt, connect, sql, sessionsOf, logIn, problems };
}

/** Makes the running nodes look like those of a cluster that release 0.6.0 has formed. */
function backdate(cluster: SimCluster): void {
  for (const { node } of cluster.nodes) Object.assign(node?.cluster.record ?? {}, { formedAtVersion: 6 });
}

describe("root without a password", () => {
  it.each([{}, HELD])("is refused on other machines on every port of a new cluster, with %o", async (flags) => {
    const { first, stranger, outcomeOf, connect, logIn, problems } = await start({ nodes: 1, flags });
    for (const endpoint of Object.keys(ENDPOINTS)) {
      const asRoot = { user: "root", password: "root", endpoint };
      expect(await logIn(first, "elsewhere", asRoot)).toMatch(REFUSED);
      expect(await logIn(first, first.name, { ...asRoot, isRelayed: true })).toMatch(REFUSED);
      expect(await logIn(first, first.name, asRoot)).toBe("served");
    }
    expect(await logIn(first, "elsewhere", { endpoint: "http", isForMetrics: true })).toMatch(REFUSED);
    for (const how of [{}, { user: "root" }, { user: "anyone", password: "anything" }])
      expect(await outcomeOf(connect(first, how))).toMatch(REFUSED);
    const address = parseAddress(clientAddress(first.name));
    expect(await outcomeOf(fetchStatus(address, { net: stranger.net }))).toMatch(REFUSED);
    expect((await problems()).map(({ problem }) => problem)).not.toContain("no-password");
  });

  it("is refused through a gateway on the node's machine, while users are not", async () => {
    const { first, outcomeOf, connect, processAt, sql } = await start({ nodes: 1 });
    await sql("CREATE USER ann 'secret'");
    const gateway = processAt(first);
    const relayed = { relaysFor: "192.0.2.1" };
    const address = parseAddress(clientAddress(first.name));
    expect(await outcomeOf(connect(first, relayed, gateway))).toMatch(REFUSED);
    expect(await outcomeOf(operate(address, { do: "exports" }, { net: gateway.net, ...relayed }))).toMatch(REFUSED);
    expect(await outcomeOf(connect(first, { ...relayed, user: "ann", password: "secret" }, gateway))).toBe("served");
  });

  it("writes through its own node to all groups, and is never sent to a node that would refuse it", async () => {
    const { first, run, connect, processAt } = await start({ flags: { default_replica_num: "1" } });
    const { session } = await run(connect(first, {}, processAt(first)));
    for (const time of [1, 2, 3])
      for (let i = 0; i < 8; i++) {
        const device = `root.db${i}.d`;
        await run(session.insert({ device, times: [time], columns: [{ name: "v", type: "DOUBLE", values: [1] }] }));
        await run(session.execute(`INSERT INTO ${device}(timestamp, w) VALUES (${time}, 1)`));
      }
    expect(session.cluster).toMatchObject({ nodes: [] });
  });

  it("does not hide a password that was just set through another node", async () => {
    const { cluster, first, run, connect, processAt, logIn } = await start();
    for (const node of cluster.nodes) expect(await logIn(node, node.name)).toBe("served");
    const { session } = await run(connect(first, {}, processAt(first)));
    const setting = session.execute("ALTER USER root SET PASSWORD 'secret'");
    const behind = () => cluster.nodes.filter(({ node }) => node?.cluster.metaState.access.isOpen);
    await cluster.runUntil(() => behind().length < 3, LIMIT_MS, "one node has the password");
    const [late = expect.unreachable()] = behind();
    expect(await logIn(late, "elsewhere", { user: "root", password: "secret" })).toBe("served");
    await run(setting);
  });

  it.each(["needs_password", "http_needs_password"])("is admitted with %s=false", async (key) => {
    const { first, outcomeOf, connect, problems } = await start({ nodes: 1, flags: { [key]: "false" } });
    expect(await outcomeOf(connect(first))).toBe("served");
    expect((await problems()).map(({ problem }) => problem)).toContain("no-password");
  });

  it("is admitted on the ports that were open until the upgrade completes, and doctor names it", async () => {
    const { cluster, first, run, outcomeOf, connect, logIn, problems } = await start({ flags: HELD });
    backdate(cluster);
    for (const endpoint of ["http", "influx", "mqtt"])
      expect(await logIn(first, "elsewhere", { endpoint })).toMatch(REFUSED);
    const { session } = await run(connect(first));
    expect(await logIn(cluster.node(1), "prometheus", { endpoint: "http", isForMetrics: true })).toBe("served");
    const named = async () => (await problems()).find(({ problem }) => problem === "clients-will-be-refused")?.text;
    expect(await named()).toMatch(/: client1 \(cluster_rpc_port\), prometheus \(\/metrics\)$/);
    for (let i = 0; i < 100; i++) await logIn(first, `host${i}`);
    expect((await named())?.match(/host\d+/g)).toHaveLength(20);
    expect(await named()).toContain("others");

    const { metaState, coordinator } = first.node?.cluster ?? expect.unreachable();
    await run(coordinator.writeMeta(undefined, { kind: "setClusterVersion", version: 7 }));
    await cluster.runUntil(() => metaState.clusterVersion === 7, LIMIT_MS, "the upgrade completes");
    expect(await outcomeOf(session.execute("SHOW DATABASES"))).toMatch(REFUSED);
    expect(await named()).toBeUndefined();
  });

  it("is refused by a restored cluster, whichever release formed the original", async () => {
    const { cluster, first, logIn } = await start({ nodes: 1, flags: HELD });
    backdate(cluster);
    expect(await logIn(first, "elsewhere")).toBe("served");
    Object.assign(first.node?.cluster.record ?? {}, { restoredAtVersion: 7 });
    expect(await logIn(first, "elsewhere")).toMatch(REFUSED);
  });

  it("cannot become the new password of root", async () => {
    const { sql } = await start({ nodes: 1 });
    await expect(sql("ALTER USER root SET PASSWORD 'root'")).rejects.toMatchObject({ code: "ACCESS_INVALID" });
    await sql("CREATE USER ann 'root'");
  });
});

describe("a node that may have missed the first password", () => {
  const flags = { needs_password: "false" };

  it("admits only its own machine after a start, until the meta leader has confirmed its state", async () => {
    const { cluster, first, sql, logIn } = await start({ flags });
    const late = cluster.node(2);
    late.kill();
    await sql("ALTER USER root SET PASSWORD 'secret'");
    first.kill();
    cluster.node(1).kill();
    late.start();
    await cluster.runUntil(() => late.node !== undefined, LIMIT_MS, "the node serves");
    expect(await logIn(late, "elsewhere")).toMatch(UNCONFIRMED);
    expect(await logIn(late, late.name)).toBe("served");
    first.start();
    await cluster.run(20_000);
    expect(await logIn(late, "elsewhere")).toMatch(/^UNAUTHENTICATED/);
  });

  it("does the same after a long time without a majority, but not after a short one", async () => {
    const { cluster, first, logIn } = await start({ flags });
    expect(await logIn(first, "elsewhere")).toBe("served");
    cluster.node(1).kill();
    cluster.node(2).kill();
    await cluster.run(5000);
    expect(await logIn(first, "elsewhere")).toBe("served");
    await cluster.run(30_000);
    expect(await logIn(first, "elsewhere")).toMatch(UNCONFIRMED);
    cluster.node(1).start();
    await cluster.run(20_000);
    expect(await logIn(first, "elsewhere")).toBe("served");
  });
});

describe("a session", () => {
  const ID = 77;
  const call = { timeoutMs: 5000 };

  async function withPassword() {
    const site = await start({ nodes: 1 });
    await site.sql("ALTER USER root SET PASSWORD 'secret'");
    const dial = (metadata: Record<string, string>, { net } = site.stranger) =>
      net.connect(parseAddress(clientAddress(site.first.name)), {
        service: CLIENT_SERVICE,
        metadata,
        maxMessageBytes: 1 << 20,
        connectTimeoutMs: 1000,
      });
    const open = (connection: Connection, session = ID) => {
      const { min: protocolMin, max: protocolMax } = CLIENT_PROTOCOL;
      const request = { session, user: "root", password: "secret", protocolMin, protocolMax };
      return site.outcomeOf(connection.unary("OpenSession", encodeMessage(OpenSessionRequest, request), call));
    };
    const insert = (connection: Connection, session: number) =>
      new Promise((resolve) => {
        const stream = connection.duplex("Insert");
        stream.onMessage((bytes) => resolve(decodeMessage(InsertResponses, bytes, "").responses[0]?.error?.code));
        stream.write(encodeMessage(InsertRequests, { requests: [{ session, sequence: 1 }] }));
      });
    /** Makes every call that names a session, and counts those that find it. */
    const served = async (connection: Connection, session = ID) => {
      const execute = encodeMessage(ExecuteRequest, { session, statementId: 1, sql: "SHOW DATABASES" });
      const outcomes = [
        await site.outcomeOf(Array.fromAsync(connection.serverStream("Execute", execute, call))),
        await site.run(insert(connection, session)),
        await site.outcomeOf(
          connection.unary("Cancel", encodeMessage(CancelRequest, { session, statementId: 9 }), call),
        ),
        await site.outcomeOf(connection.unary("CloseSession", encodeMessage(CloseSessionRequest, { session }), call)),
      ];
      return outcomes.filter((outcome) => !String(outcome).startsWith("SESSION_UNKNOWN")).length;
    };
    return { ...site, dial, open, served };
  }

  it("serves only calls with its key, from whichever host", async () => {
    const { cluster, dial, open, served } = await withPassword();
    expect(await open(dial({ [SESSION_KEY]: "mine" }))).toBe("served");
    expect(await served(dial({}))).toBe(0);
    expect(await served(dial({ [SESSION_KEY]: "other" }))).toBe(0);
    expect(await served(dial({ [SESSION_KEY]: "mine" }, cluster.addClientProcess()))).toBe(4);
  });

  it("without a key serves only the host that has logged in last", async () => {
    const { cluster, dial, open, served } = await withPassword();
    const moved = cluster.addClientProcess();
    expect(await open(dial({}))).toBe("served");
    expect(await served(dial({}, moved))).toBe(0);
    expect(await open(dial({}, moved))).toBe("served");
    expect(await served(dial({}))).toBe(0);
    expect(await served(dial({}, moved))).toBe(4);
  });

  it("of another port can be neither used nor reopened", async () => {
    const { first, run, sessionsOf, dial, open, served } = await withPassword();
    const sessions = sessionsOf(first);
    const principal = await run(sessions.logIn({ user: "root", password: "secret", from: "a:1", endpoint: "http" }));
    const { id } = sessions.shared.sessionOf(principal);
    expect(await open(dial({}), id)).toMatch(/^UNAUTHENTICATED: .*another port/);
    expect(await served(dial({}), id)).toBe(0);
  });
});
