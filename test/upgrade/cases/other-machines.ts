import { connect, operate } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

/** Logs in without a password, as a gateway does for a client on another machine. */
async function logIn({ rpc }: NodeProcess): Promise<void> {
  const session = await connect({ addresses: [rpc], relaysFor: "192.0.2.1" });
  await session.close();
}

async function problemsAt({ rpc }: NodeProcess): Promise<readonly string[]> {
  const { problems } = await operate(parseAddress(rpc), { do: "doctor" });
  return problems.map(({ problem }) => problem);
}

/** Other machines need a password only once all nodes are upgraded. Until then, `doctor` names them. */
export const OTHER_MACHINES: UpgradeCase = {
  name: "other-machines",
  async whileMixed({ first, last }) {
    await logIn(first);
    await logIn(last);
    expect(await problemsAt(first)).toContain("clients-will-be-refused");
  },
  async after({ first, second, last }) {
    for (const node of [first, second, last])
      await expect
        .poll(() => logIn(node).catch((error: unknown) => error))
        .toMatchObject({ code: "NO_PERMISSION", message: expect.stringContaining("set-root-password") });
    expect(await problemsAt(first)).not.toContain("clients-will-be-refused");
  },
};
