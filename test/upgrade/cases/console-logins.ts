import type { ConsoleSession } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const USER = "console_case";
let ofRelease = "";
let ofMixed = "";

function call({ http }: NodeProcess, name: string, token: string, body?: object): Promise<Response> {
  const url = new URL(`http://${http}/console/${name}`);
  const headers = { "ringtide-console": "1", ...(token !== "" && { cookie: `ringtide-${url.port}=${token}` }) };
  return fetch(url, { headers, ...(body && { method: "POST", body: JSON.stringify(body) }) });
}

async function logIn(node: NodeProcess): Promise<string> {
  const response = await call(node, "login", "", { user: USER, password: "secret" });
  expect(response.status, await response.text()).toBe(200);
  return /=([^;]+)/.exec(response.headers.get("set-cookie") ?? "")?.[1] ?? "";
}

/** Root has no password here, so a browser without a valid login counts as root. */
async function accepts(node: NodeProcess, token: string): Promise<boolean> {
  return ((await (await call(node, "session", token)).json()) as ConsoleSession).login?.user === USER;
}

export const CONSOLE_LOGINS: UpgradeCase = {
  name: "console-logins",
  async before({ session, first }) {
    await session.execute(`CREATE USER ${USER} 'secret'`);
    ofRelease = await logIn(first);
  },
  async whileMixed({ first, last }) {
    ofMixed = await logIn(first);
    for (const token of [ofRelease, ofMixed])
      expect([await accepts(first, token), await accepts(last, token)]).toEqual([true, false]);
  },
  async after({ session, first, last }) {
    for (const token of [ofRelease, ofMixed]) {
      expect(await accepts(first, token)).toBe(true);
      await call(first, "logout", token, {});
      expect(await accepts(first, token)).toBe(false);
    }
    const shared = await logIn(first);
    expect(await accepts(last, shared)).toBe(true);
    await call(last, "logout", shared, {});
    await eventually("the first node has the logout", async () => !(await accepts(first, shared)));
    await session.execute(`DROP USER ${USER}`);
  },
};
