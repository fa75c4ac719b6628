import { connect, sql } from "@ringtide/client";

const session = await connect({ addresses: [process.argv[2] ?? ""] });

const writer = session.writer({ onFailure: ({ error, rows }) => console.error(rows.length, error.message) });
await writer.write("root.garden.north", new Date(0), { temperature: 18.2, open: true });
await writer.flush();

const result = await session.execute(sql`SELECT temperature FROM root.garden.north WHERE time <= ${new Date(0)}`);
for await (const { time, temperature } of result.objects()) console.log(time, temperature);

await session.close();
