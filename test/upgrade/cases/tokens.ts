import { connect } from "@ringtide/client";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const USER = "token_case";
/** A password from the release that has the form of a token. */
const PASSWORD = `rt_${"5a".repeat(32)}`;
const CREATE = `CREATE TOKEN t FOR USER ${USER} EXPIRES 1d`;

async function logIn({ rpc }: NodeProcess, password: string): Promise<void> {
  await (await connect({ addresses: [rpc], user: USER, password })).close();
}

export const TOKENS: UpgradeCase = {
  name: "tokens",
  async before({ session }) {
    await session.execute(`CREATE USER ${USER} '${PASSWORD}'`);
  },
  async whileMixed({ session, first, last }) {
    await expect(session.execute(CREATE)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    for (const node of [first, last]) await logIn(node, PASSWORD);
  },
  async after({ session, first, second, last }) {
    const [row] = await (await session.execute(CREATE)).toArray();
    for (const node of [first, second, last])
      for (const password of [String(row?.values[0]), PASSWORD]) await logIn(node, password);
    await session.execute(`DROP USER ${USER}`);
  },
};
