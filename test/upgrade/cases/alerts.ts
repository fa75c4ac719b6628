import { writeFileSync } from "node:fs";
import type { Session } from "@ringtide/client";
import { nullLogger, parseAddress } from "@ringtide/common";
import { createMetrics, holdingClock } from "@ringtide/common/node";
import { type BackupPlan, CLIENT_SERVICE, callJson, jsonRequest } from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { listenForAlerts, type ReceivedAlert } from "../../support/alert-receiver.ts";
import { refusal } from "../../support/backing-up.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const OVENS = "root.alerted";
/** Rules go to the nodes with the fewest, so that both releases run some. */
const RULES: readonly string[] = ["oven_a", "oven_b", "oven_c"];
const HOT = "WHEN last_value(t) > 90";
const SCHEDULE = "OVER 1h EVERY 2s";
const NOT_SPARE = "WHERE TAGS(kind) != 'spare'";
const NEW_SYNTAX: readonly string[] = [
  `CREATE ALERT oven_new ON ${OVENS}.* ${HOT} OVER 1h FOR 1h NOTIFY ovens`,
  `CREATE ALERT oven_new ON ${OVENS}.* ${NOT_SPARE} ${HOT} OVER 1h NOTIFY ovens`,
  `CREATE ALERT oven_new ON ${OVENS}.* ${HOT} AND hour(now()) < 24 OVER 1h NOTIFY ovens`,
  `CREATE ALERT oven_new ON ${OVENS}.* ${HOT} OVER 1h`,
  `CREATE OR REPLACE ALERT oven_a ON ${OVENS}.* ${HOT} ${SCHEDULE} NOTIFY ovens`,
  "PAUSE ALERT oven_a FOR 1h",
  `PAUSE ALERT oven_a INSTANCE '${OVENS}.lasting' FOR 1h`,
  "RESUME ALERT oven_a",
  "SHOW ALERT HISTORY",
];
const POLL = { interval: 500 };

let received: readonly ReceivedAlert[] = [];

function messagesOf(oven: string): readonly ReceivedAlert[] {
  return received.filter(({ labels }) => labels["device"] === `${OVENS}.${oven}`);
}

/** Returns the rules that have sent this status for the oven. */
function rulesWith(oven: string, wanted: "firing" | "resolved"): readonly string[] {
  const messages = messagesOf(oven).filter(({ status }) => status === wanted);
  return RULES.filter((rule) => messages.some(({ labels }) => labels["alertname"] === rule));
}

async function rowsOf(session: Session, sql: string): Promise<readonly Record<string, unknown>[]> {
  const result = await session.execute(sql);
  const rows = await result.toArray();
  return rows.map(({ values }) => Object.fromEntries(result.columns.map(({ name }, i) => [name, values[i]])));
}

async function fire(session: Session, oven: string, rules: readonly string[] = RULES): Promise<void> {
  await session.execute(`INSERT INTO ${OVENS}.${oven}(t) VALUES (95)`);
  await expect.poll(() => rulesWith(oven, "firing"), POLL).toEqual(rules);
}

/** All messages of a rule about the oven must belong to one episode, whichever release has sent them. */
async function resolve(session: Session, oven: string): Promise<void> {
  expect(rulesWith(oven, "resolved"), "resolved while the oven was hot").toEqual([]);
  await session.execute(`INSERT INTO ${OVENS}.${oven}(t) VALUES (20)`);
  await expect.poll(() => rulesWith(oven, "resolved"), POLL).toEqual(RULES);
  const episodes = new Set(messagesOf(oven).map(({ fingerprint, startsAt }) => `${fingerprint} ${startsAt}`));
  expect([...episodes]).toHaveLength(RULES.length);
}

/** The plan of a backup has the whole meta state of the node that responds. */
async function metaStateOf(node: NodeProcess): Promise<{ readonly index: number }> {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: holdingClock });
  const options = { service: CLIENT_SERVICE, maxMessageBytes: 16 * 1024 * 1024, connectTimeoutMs: HANG_LIMIT_MS };
  const connection = net.connect(parseAddress(node.rpc), { ...options, metadata: {} });
  try {
    const request = jsonRequest({ do: "plan" });
    const { meta } = await callJson<BackupPlan>(connection, "Backup", request, { timeoutMs: HANG_LIMIT_MS }, "plan");
    return JSON.parse(meta) as { readonly index: number };
  } finally {
    connection.close();
  }
}

async function expectEqualMetaStates(nodes: readonly NodeProcess[]): Promise<void> {
  let states: readonly { readonly index: number }[] = [];
  await eventually("all nodes respond at the same log index", async () => {
    states = await Promise.all(nodes.map(metaStateOf));
    return states.every(({ index }) => index === states[0]?.index);
  });
  expect(JSON.stringify(states[0])).toContain(`${OVENS}.lasting`);
  for (const state of states.slice(1)) expect(state).toEqual(states[0]);
}

/** Rules and episodes of the release continue, and get the new features after the last upgrade. */
export const alerts: UpgradeCase = {
  name: "alerts",
  release: "0.5.0",
  upgradedNodes: 2,
  async before({ cluster, session }) {
    const receiver = await listenForAlerts("127.0.0.1");
    cluster.beforeEnd.push(receiver.close);
    received = receiver.alerts;
    const file = JSON.stringify({ ovens: { webhook: `http://${receiver.host}/` } });
    for (const { spec } of cluster.seeds) writeFileSync(`${spec.directory}/alert-receivers.json`, file);
    await session.execute(`INSERT INTO ${OVENS}.early(time, t) VALUES (${Date.now() + 7_200_000}, 95)`);
    for (const rule of RULES)
      await session.execute(`CREATE ALERT ${rule} ON ${OVENS}.* ${HOT} ${SCHEDULE} NOTIFY ovens`);
    await Promise.all([fire(session, "lasting"), fire(session, "brief")]);
  },
  async whileMixed({ cluster, session }) {
    for (const sql of NEW_SYNTAX) expect.soft(await refusal(session.execute(sql)), sql).toMatch(/^UNSUPPORTED/);
    await Promise.all([resolve(session, "brief"), fire(session, "mixed")]);
    // A current node would add an episode to the history when its end is marked as delivered.
    await eventually("all messages are marked as delivered", async () => {
      const rows = await rowsOf(session, "SHOW ALERTS");
      return rows.every(({ receiver, undelivered }) => receiver !== "ovens" || undelivered === 0);
    });
    // The request table keeps the text of this error.
    const duplicate = `CREATE ALERT oven_a ON ${OVENS}.* ${HOT} ${SCHEDULE} NOTIFY ovens`;
    expect(await refusal(session.execute(duplicate))).toMatch(/^ALERT_EXISTS/);
    await expectEqualMetaStates(cluster.seeds);
  },
  async after({ cluster, session }) {
    const shows = (sql: string, row: Record<string, unknown>): Promise<void> =>
      expect.poll(() => rowsOf(session, sql), POLL).toContainEqual(expect.objectContaining(row));
    await shows("SHOW ALERTS", { name: "oven_c", "blind spots": expect.stringContaining(`${OVENS}.early`) });
    await session.execute(
      `CREATE OR REPLACE ALERT oven_a ON ${OVENS}.* ${NOT_SPARE} ${HOT} AND hour(now()) < 24 OVER 1h FOR 1h EVERY 2s NOTIFY ovens`,
    );
    await session.execute("PAUSE ALERT oven_b FOR 1h");
    await fire(session, "upgraded", ["oven_c"]);
    await shows("SHOW PENDING ALERTS", { name: "oven_a", instance: `${OVENS}.upgraded` });
    await shows("SHOW ALERT HISTORY oven_b", { instance: `${OVENS}.upgraded`, delivery: "paused" });
    await expectEqualMetaStates(cluster.seeds);
    await session.execute("RESUME ALERT oven_b");
    await expect.poll(() => rulesWith("upgraded", "firing"), POLL).toEqual(["oven_b", "oven_c"]);

    await Promise.all([resolve(session, "lasting"), resolve(session, "mixed")]);
    for (const { labels, startsAt } of messagesOf("lasting")) {
      const history = await rowsOf(session, `SHOW ALERT HISTORY ${labels["alertname"]}`);
      const listed = history.filter(({ instance }) => instance === labels["device"]);
      expect(listed.map(({ start }) => Date.parse(String(start)))).toEqual([Date.parse(startsAt)]);
    }
    for (const rule of RULES) await session.execute(`DROP ALERT ${rule}`);
  },
};
