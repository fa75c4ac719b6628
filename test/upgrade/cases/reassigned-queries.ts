import { connect } from "@ringtide/client";
import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const OWNERS = ["case_gone", "case_leaving"];
const REASSIGN = "REASSIGN OWNED BY case_leaving TO case_heir";

export const REASSIGNED_QUERIES: UpgradeCase = {
  name: "reassigned-queries",
  async before({ session, first }) {
    await session.execute("INSERT INTO root.reassigned.d(time, s) VALUES (1, 1)");
    for (const user of [...OWNERS, "case_heir"]) {
      await session.execute(`CREATE USER ${user} 'secret'`);
      await session.execute(`GRANT USER ${user} PRIVILEGES READ, WRITE, CREATE_CONTINUOUS_QUERY ON root.reassigned`);
    }
    for (const user of OWNERS) {
      const own = await connect({ addresses: [first.rpc], user, password: "secret" });
      await own.execute(
        `CREATE CQ ${user} BEGIN SELECT count(s) INTO root.reassigned.${user}(n) FROM root.reassigned.d GROUP BY (1d) END`,
      );
      await own.close();
    }
    // The release accepts this, and current nodes must replay it.
    await session.execute("DROP USER case_gone");
  },
  async whileMixed({ session }) {
    await expect(session.execute("DROP USER case_leaving")).rejects.toMatchObject({ code: "USER_OWNS_QUERIES" });
    await expect(session.execute(REASSIGN)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ session }) {
    await session.execute(REASSIGN);
    await session.execute("REASSIGN OWNED BY case_gone TO case_heir");
    await session.execute("DROP USER case_leaving");
    await expect(session.execute("DROP USER case_heir")).rejects.toThrow(
      "continuous query case_gone, continuous query case_leaving",
    );
    for (const name of OWNERS) await session.execute(`DROP CQ ${name}`);
    await session.execute("DROP USER case_heir");
  },
};
