import { connect } from "@ringtide/client";

const session = await connect({ addresses: [process.argv[2] ?? ""] });

const writer = session.writer({ onFailure: ({ error, rows }) => console.error(rows.length, error.message) });
await writer.write("root.home.cellar", new Date("2026-01-01T08:00:00Z"), { temperature: 11.5, door: "open" });
await writer.write("root.home.cellar", new Date("2026-01-01T08:01:00Z"), { temperature: 11.75 });
await writer.flush();

const result = await session.execute("SELECT temperature, door FROM root.home.cellar");
for await (const row of result.objects()) console.log(row.time, row.temperature, row.door);

await session.close();
