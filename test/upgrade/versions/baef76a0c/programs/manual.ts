import { connect, sql } from "@ringtide/client";

const session = await connect({ addresses: [process.argv[2] ?? ""] });

const writer = session.writer({
  onFailure: ({ error, rows }) => console.error(`${rows.length} rows were not acknowledged: ${error.message}`),
});
for (let minute = 0; minute < 60; minute++)
  await writer.write("root.home.kitchen", new Date(Date.UTC(2026, 0, 1, 8, minute)), {
    temperature: 21 + minute / 10,
    door: "shut",
  });
await writer.flush();

const since = new Date("2026-01-01T08:55:00Z");
const result = await session.execute(sql`SELECT temperature, door FROM root.home.kitchen WHERE time >= ${since}`);
for await (const { time, temperature, door } of result.objects({ dates: true })) console.log(time, temperature, door);

await session.close();
