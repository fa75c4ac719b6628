import { connect, sql } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const TEXT = "it's -- $a ? \\";

/** The library sends values to an upgraded node, and spells them out for a node of the release. */
const check: UpgradeCase["whileMixed"] = async ({ first, last }) => {
  for (const { rpc } of [first, last]) {
    const session = await connect({ addresses: [rpc] });
    const name = sql.identifier("PM2.5");
    await session.execute(sql`INSERT INTO root.parameters.d(time, ${name}) VALUES (${[new Date(5), TEXT]})`);
    const parameters = { name, text: TEXT, ago: sql.duration("100y") };
    const select = "SELECT $name FROM root.parameters.d WHERE $name = $text AND time > now()-$ago";
    const rows = await (await session.execute(select, { parameters })).toArray();
    await session.close();
    expect(rows).toEqual([{ time: 5, values: [TEXT] }]);
  }
};

export const PARAMETERS: UpgradeCase = { name: "parameters", whileMixed: check, after: check };
