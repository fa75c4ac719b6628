import { expect, it } from "vitest";
import { copiedPoints, expectEqualAnswers, hasInflux, runImport, startPair, WEEK_MS } from "./support.ts";

it.skipIf(!hasInflux)("copies policies, points and continuous queries, and later only what has changed", async () => {
  const pair = await startPair("my.db");
  const { influx, ringtide } = pair;
  await influx.series(`CREATE DATABASE "my.db" WITH NAME raw; CREATE DATABASE other;
    CREATE RETENTION POLICY "a year" ON "my.db" DURATION 52w REPLICATION 1;
    CREATE CONTINUOUS QUERY hourly ON "my.db" BEGIN SELECT mean(w) INTO "a year".power FROM power GROUP BY time(1h), * END;
    CREATE USER grafana WITH PASSWORD 'secret'; GRANT READ ON "my.db" TO grafana`);
  await influx.write([
    "power,host=a w=0i,n=9223372036854775807i,f=1e20,ok=true 1000",
    "power w=2i,n=-9007199254740993i,f=5e-324 -1000",
    `power,host=a w=537.25 ${WEEK_MS}`,
    String.raw`a\ b\,"ü,k\ \==v\,\x\=1 f\ \"\==1,text="a \"b\" \\ ,12345678901234567 ${"\n"}# c",empty="" 1`,
    "same,host=a host=1 1",
    "later v=1i 1",
  ]);
  const hourly = `power,host=a mean=1.5 ${Date.now() - WEEK_MS}`;
  await influx.write(hourly, { rp: "a year" });
  const statements = [
    "SHOW RETENTION POLICIES",
    "SELECT * FROM power GROUP BY *",
    "SELECT * FROM /^a/ GROUP BY *",
    "SELECT host::field FROM same GROUP BY *",
    "SELECT * FROM later",
    'SELECT * FROM "a year".power',
  ];

  const first = await runImport(pair, ["--database", "my.db"]);
  expect(first).toMatchObject({
    policies: [
      { policy: "raw", sourcePoints: 13, targetPoints: 13, copiedPoints: 13 },
      { policy: "a year", sourcePoints: 1, targetPoints: 1, copiedPoints: 1 },
    ],
    users: [{ name: "grafana", statements: [expect.any(String), 'GRANT READ ON "my.db" TO "grafana"'] }],
    warnings: [],
  });
  expect(await ringtide.rows("SHOW DATABASES")).toEqual([["my.db"]]);
  expect(await ringtide.rows("SHOW CONTINUOUS QUERIES")).toEqual(await influx.rows("SHOW CONTINUOUS QUERIES"));
  await expectEqualAnswers(pair, ...statements);

  // A newer point of another type, a late point, and a window that was computed from incomplete input.
  await influx.write([`later v=1.5 ${WEEK_MS}`, "same,host=b host=0 0"]);
  await ringtide.write(hourly.replace("1.5", "0.5"), { rp: "a year" });
  const second = await runImport(pair, ["--database", "my.db"]);
  expect([copiedPoints(second), second.statements, second.warnings]).toEqual([4, [], []]);
  await expectEqualAnswers(pair, ...statements);
  await ringtide.series('DROP CONTINUOUS QUERY hourly ON "my.db"');
});
