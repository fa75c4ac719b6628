import type { Calls } from "./call-types.ts";
import { ownZone } from "./connection.ts";
import { LISTED_AGGREGATES } from "./selects.ts";
import { SUCCESS, success } from "./status.ts";

/** The newest protocol version that clients up to IoTDB 2.x request. */
const PROTOCOL = 2;

/** The connection type that is reported for all connections. */
const THRIFT = 0;

export const sessionCalls = {
  openSession: async ({ request }, client) => {
    const session = await client.open(request);
    const { record } = client.options.serving().cluster;
    const configuration = new Map([["timestamp_precision", record.precision]]);
    return { status: success("Login successfully"), protocol: PROTOCOL, session, configuration };
  },
  closeSession: (_, client) => {
    client.close();
    return SUCCESS;
  },
  requestStatementId: (_, client) => client.session.nextStatement(),
  getTimeZone: (_, client) => ({ status: SUCCESS, zone: client.session.zone }),
  setTimeZone: ({ request }, client) => {
    client.session.setZone(ownZone(request.zone));
    return SUCCESS;
  },
  getProperties: (_, client) => {
    client.requireLogIn();
    const { cluster } = client.options.serving();
    return {
      version: client.dialect.release,
      aggregates: LISTED_AGGREGATES,
      precision: cluster.record.precision,
      maxClients: client.options.maxConnections,
      // With this rate, JDBC watermarks no value.
      ...(client.dialect.name !== "iotdb-1" && { watermarkKey: "", watermarkBits: "0", watermarkRate: 2 ** 31 - 1 }),
    };
  },
  testConnectionEmptyRPC: () => SUCCESS,
  // IoTDB shows this to anyone. Here, seeing other users' connections needs MONITOR, like seeing their queries.
  fetchAllConnectionsInfo: (_, { session, options }) => {
    const { name } = session.session.principal;
    const seesAll = options.serving().cluster.metaState.access.may(name, "MONITOR");
    const shown = options.logIns().filter(({ user }) => seesAll || user === name);
    const connections = shown.map(({ user, sinceMs, from }) => ({
      user,
      logInMs: BigInt(sinceMs),
      from,
      type: THRIFT,
    }));
    return { connections };
  },
  getSystemStatus: (_, client) => {
    client.requireLogIn();
    return { status: SUCCESS, mode: client.options.serving().cluster.metaState.isReadOnly ? "READ_ONLY" : "NORMAL" };
  },
  // Replicas replace IoTDB's secondary server.
  getBackupConfiguration: () => ({ status: SUCCESS, hasSecondary: false }),
} satisfies Partial<Calls>;
