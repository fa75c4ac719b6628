import { asRingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

const GUESSER = "10.0.0.9";

/** A node that has cached the password of the user `ann`. */
async function withCachedPassword() {
  const { cluster, sql, during } = await backingUp({ nodes: 1 });
  await sql("CREATE USER ann 'secret'");
  const logIn = async (host: string, password: string, user = "ann") => {
    const sinceMs = cluster.world.nowMs;
    const outcome = await cluster
      .node(0)
      .node?.sessions.logIn({ user, password, from: `${host}:5000`, endpoint: "http" })
      .then(
        () => "accepted",
        (error: unknown) => asRingtideError(error).code,
      );
    return { outcome, ms: cluster.world.nowMs - sinceMs };
  };
  await during(logIn("10.0.0.1", "secret"));
  const guess = (count: number) => Promise.all(Array.from({ length: count }, (_, i) => logIn(GUESSER, `guess${i}`)));
  return { during, logIn, guess };
}

it("a full queue refuses the correct password like a wrong one, but only from the guessing host", async () => {
  const { during, logIn, guess } = await withCachedPassword();
  const [wrong, correct, elsewhere] = await during(
    Promise.all([guess(20), logIn(GUESSER, "secret"), logIn("10.0.0.1", "secret")]),
  );
  expect(wrong.at(-1)).toEqual({ outcome: "OVERLOADED", ms: 0 });
  expect(correct).toEqual(wrong.at(-1));
  expect(elsewhere).toEqual({ outcome: "accepted", ms: 0 });
});

it("the correct password is delayed like a wrong one, and does not end the delays", async () => {
  const { during, logIn, guess } = await withCachedPassword();
  await during(guess(8));
  for (const next of ["ninth", "tenth"]) {
    const { outcome, ms } = await during(logIn(GUESSER, "secret"));
    expect(outcome).toBe("accepted");
    expect(ms).toBeGreaterThan(3000);
    await during(logIn(GUESSER, next));
  }
});

it("a sender that repeats an outdated password does not delay the other senders of its host", async () => {
  const { during, logIn } = await withCachedPassword();
  for (let i = 0; i < 8; i++) await during(logIn(GUESSER, "outdated"));
  const [outdated, working] = await during(Promise.all([logIn(GUESSER, "outdated"), logIn(GUESSER, "secret")]));
  expect(outdated.ms).toBeGreaterThan(3000);
  expect(working).toEqual({ outcome: "accepted", ms: 0 });
});

it("a full queue also refuses the correct password while a working sender of that host waits in it", async () => {
  const { during, logIn, guess } = await withCachedPassword();
  const [, working, wrong, correct] = await during(
    Promise.all([logIn(GUESSER, "first"), logIn(GUESSER, "secret"), guess(20), logIn(GUESSER, "secret")]),
  );
  expect(working.outcome).toBe("accepted");
  expect(correct).toEqual(wrong.at(-1));
});
