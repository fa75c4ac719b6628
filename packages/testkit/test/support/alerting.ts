import { parseReceivers } from "@ringtide/session";
import { backingUp } from "../../../../test/support/backing-up.ts";
import type { SimCluster, SimClusterOptions } from "../../src/index.ts";

export interface Message {
  readonly status: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAt: string;
}

const RECEIVERS = parseReceivers('{"ops": {"webhook": "http://hook/"}, "am": {"alertmanager": "http://am/"}}');

/** A simulated cluster with a webhook that records what it accepts. */
export async function alerting(options: Partial<SimClusterOptions> = {}) {
  const at = await backingUp({ nodes: 1, ...options });
  const { cluster, during } = at;
  const hook = { status: 200, messages: [] as Message[] };
  const configure = ({ nodes }: SimCluster) => {
    for (const node of nodes) node.receivers = RECEIVERS;
  };
  configure(cluster);
  cluster.world.httpServers.set("hook", ({ body }) => {
    if (hook.status === 200) hook.messages.push(...(JSON.parse(body) as { alerts: Message[] }).alerts);
    return hook.status;
  });
  const execute = async (sql: string, as = {}) => {
    const result = await during((await during(cluster.connect(as))).session.execute(sql));
    const rows = (await during(result.toArray())).map(({ values }) =>
      Object.fromEntries(result.columns.map(({ name }, i) => [name, values[i]])),
    );
    return { rows, notes: result.notes.join("\n") };
  };
  /** Writes each value, and waits for the run that sees it. */
  const measure = async (...values: number[]) => {
    for (const value of values) {
      await at.sql(`INSERT INTO root.p.oven(time, t) VALUES (now(), ${value})`);
      await cluster.run(3000);
    }
  };
  const restart = async (afterMs: number) => {
    for (const node of cluster.nodes) node.kill();
    await cluster.run(afterMs);
    await cluster.form();
  };
  return {
    ...at,
    hook,
    configure,
    execute,
    measure,
    restart,
    received: () => hook.messages.map(({ status, labels }) => `${status} ${labels["alertname"]}`),
    show: async () => (await execute("SHOW ALERTS")).rows,
    stored: () => cluster.node(0).node?.cluster.metaState.alertRules,
  };
}
