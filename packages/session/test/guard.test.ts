import { Access } from "@ringtide/cluster";
import { expect, it } from "vitest";
import type { AuditEvent } from "../src/access/audit.ts";
import { Guard } from "../src/access/guard.ts";

it("the audit log names the port of a login by its key, as in all other events", async () => {
  const events: AuditEvent[] = [];
  const unused = () => expect.unreachable();
  const coordinator = { writeMeta: unused, catchUpMetaForWrite: unused, writeDeadline: unused };
  const guard = new Guard({
    cluster: { metaState: { access: new Access() }, time: { nowMs: 0 }, coordinator },
    audit: (event) => events.push(event),
    perUser: { sessions: 0, statements: 0, bytes: 0 },
  });
  const ann = { name: "ann", credential: "c", from: "10.0.0.1:5000", endpoint: "iotdb" } as const;
  guard.noteLogIn(ann);
  await guard.recorded(ann, "order", "an order", async () => undefined);
  expect(events.map(({ event, door }) => [event, door])).toEqual([
    ["log-in", "rpc_port"],
    ["order", "rpc_port"],
  ]);
});
