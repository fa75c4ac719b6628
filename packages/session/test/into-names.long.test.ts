import { beforeAll, describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

describe("the placeholders of SELECT INTO", () => {
  let at: Awaited<ReturnType<typeof backingUp>>;
  const DEVICES = ["d:a", "d:a\u00a0b", "d:a\u3000", "\u2003d", '"d:(a, b)"', '"d:*"'];
  const FIELD = "v\u00a0w";
  const WINDOW = "FROM root.raw.m.* GROUP BY ([0, 10), 10ms)";
  let runs = 0;

  beforeAll(async () => {
    at = await backingUp({ nodes: 1 });
    for (const device of DEVICES) {
      const typed = device.startsWith('"') ? device : `\`${device}\``;
      await at.sql(`INSERT INTO root.raw.m.${typed}(time, \`${FIELD}\`) VALUES (1, 1.5)`);
    }
  });

  it.each([
    ["*", "root.copy.d(::)", "root.raw.missing"],
    ["*", "root.copy.::(::)", "root.rav.**"],
    ["s, z", "root.copy.::(::)", "root.a.*"],
    ["s", "root.copy.::(::)", "root.b.* ALIGN BY DEVICE"],
    ["avg(z)", "root.copy.::(mean)", "root.a.* GROUP BY ([0, 10), 10ms)"],
    ["s", "root.copy.::(::)", "root.a.* WHERE TAGS(hots) = 'a'"],
  ])("keep the note of SELECT on a misspelled source: %s INTO %s FROM %s", async (items, target, from) => {
    const { session } = await at.during(at.cluster.connect({}));
    const { notes } = await at.during(session.execute(`SELECT ${items} FROM ${from}`));
    expect(notes).toEqual([expect.stringMatching(/^no series/)]);
    expect((await at.during(session.execute(`SELECT ${items} INTO ${target} FROM ${from}`))).notes).toEqual(notes);
  });

  it.each([
    ["*", "FROM root.raw.m.*"],
    ["avg(*)", WINDOW],
    ["avg(*) + 1", WINDOW],
    ["avg(abs(*))", WINDOW],
    ["avg(abs(*))", `${WINDOW} ALIGN BY DEVICE`],
    ["avg(*)", `${WINDOW}, LEVEL = 1, 2, 3`],
    ["avg(abs(*)) + 1", `${WINDOW}, LEVEL = 1, 2, 3`],
    ["CASE WHEN time < 0 THEN 'root.x.y.z' ELSE CAST(abs(*) AS TEXT) END", "FROM root.raw.m.*"],
  ])("copy the whole names of the source: %s %s", async (item, rest) => {
    const target = `root.t${runs++}`;
    await at.sql(`SELECT ${item} INTO ${target}.::(::) ${rest}`);
    const written = (await at.rows(`SHOW TIMESERIES ${target}`)).map((row) => row.split("  ")[0]);
    expect(written.sort()).toEqual(DEVICES.map((device) => `${target}.m.${device}.${FIELD}`).sort());
  });
});
