import type { Mutation } from "../mutation.ts";

/** packages/server/test/live.long.test.ts catches these. */
export const LIVE_MUTATIONS: readonly Mutation[] = [
  {
    name: "live-compares-only-timestamps",
    file: "packages/tsfile/src/last-changes.ts",
    pattern: "previous.texts[old] === text",
    replacement: "true",
    what: "live values miss a point that is overwritten",
  },
  {
    name: "live-checks-privileges-once",
    file: "packages/server/src/live/live-route.ts",
    pattern: "sessions.perform(session,",
    replacement: "sessions.perform(statementId === 1 ? session : sessions.ownSession(),",
    what: "a user keeps reading live values after the privilege is revoked",
  },
  {
    name: "live-checks-the-login-once",
    file: "packages/server/src/live/live-route.ts",
    pattern: "sessions.requireCurrent(principal);",
    replacement: "",
    what: "a stream of live values outlasts a change of its user's password",
  },
];
