/* Saves an edited alert rule. Unlike a plain CREATE OR REPLACE ALERT, it replaces only the rule that the user has seen. */

import { assert, RingtideError } from "@ringtide/common";
import { noteText } from "@ringtide/query";
import type { ConsoleCall, ConsoleRequest } from "./call.ts";

export const SAVE_ALERT_CALL: ConsoleCall = { name: "save-alert", method: "POST", needs: [], answer: saveAlert };

async function saveAlert({ serving: { sessions }, principal, body, signal }: ConsoleRequest): Promise<object> {
  const { sql, name, zone, statement } = body;
  if (typeof sql !== "string" || typeof name !== "string" || typeof zone !== "string")
    throw new RingtideError("REQUEST_INVALID", "sql, name and zone must be strings");
  if (statement !== undefined && typeof statement !== "string")
    throw new RingtideError("REQUEST_INVALID", "statement must be a string, or absent");
  const session = sessions.requestSession({ session: 0, principal, zone });
  const how = { sql, statementId: 1, numbering: undefined, timeoutMs: 0, consistency: undefined, signal };
  const parsed = await sessions.parse(session, sql, how);
  if (parsed.kind !== "createAlert")
    throw new RingtideError("REQUEST_INVALID", "the statement must begin with CREATE OR REPLACE ALERT");
  const result = await sessions.perform(session, parsed, {
    ...how,
    takesHints: true,
    editedAlert: { name, statement },
  });
  assert(result.kind === "done", "CREATE ALERT returns no rows");
  return { notes: (result.notes ?? []).map(noteText) };
}
