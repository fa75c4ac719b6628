/* Statements about subscriptions. */

import { needsToSubscribe } from "../subscriptions.ts";
import { type Entries, fromMeta, noPrivilege, numbered, read } from "./entry.ts";

export const SUBSCRIPTION_STATEMENTS = {
  createSubscription: {
    needs: ({ path }) => needsToSubscribe(path.text),
    effect: "admin",
    audit: "order",
    execute: numbered((statement, id, { session, request, subscriptions }) =>
      subscriptions.create(session, id, statement, request.signal),
    ),
  },
  dropSubscription: {
    needs: noPrivilege,
    effect: "admin",
    audit: "order",
    execute: numbered(async ({ name }, id, { session, request, subscriptions }) => ({
      affected: await subscriptions.drop(session, id, name, request.sql),
    })),
  },
  showSubscriptions: read(noPrivilege, (_, execution) =>
    fromMeta(execution, () => execution.subscriptions.show(execution.session)),
  ),
} satisfies Partial<Entries>;
