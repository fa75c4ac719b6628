import { expect, it } from "vitest";
import { UserShares } from "../src/user-shares.ts";

const LIMIT = 100;

/** Lets the users take one unit after the other, and returns what each holds in the end. */
function fill(shares: UserShares, users: readonly string[]): readonly number[] {
  for (let round = 0; round < 2 * LIMIT; round++)
    for (const user of users) if (!shares.exceeds(user, 1, LIMIT)) shares.add(user, 1);
  return users.map((user) => shares.of(user));
}

it("stops a lone user at the limit, and leaves a quarter more to all others together", () => {
  const shares = new UserShares();
  expect(fill(shares, ["ann"])).toEqual([100]);
  expect(fill(shares, ["ann", "bob", "cat"])).toEqual([100, 13, 12]);
});

it("keeps that quarter however far one user has exceeded the limit", () => {
  const shares = new UserShares();
  shares.add("ann", 1000);
  expect(fill(shares, ["ann", "bob"])).toEqual([1000, 25]);
});

it("passes what the largest user returns on to another, until both hold the same", () => {
  const shares = new UserShares();
  fill(shares, ["ann"]);
  for (let returned = 0; returned < 200; returned++) {
    shares.add(returned % 2 === 0 || shares.of("bob") < 50 ? "ann" : "bob", -1);
    fill(shares, ["ann", "bob"]);
  }
  expect(Math.abs(shares.of("ann") - shares.of("bob"))).toBeLessThanOrEqual(1);
});

it("keeps the counts of users who hold something when it forgets the others", () => {
  const shares = new UserShares();
  shares.add("ann", 7);
  for (let user = 0; user < 1000; user++) for (const amount of [1, -1]) shares.add(`user${user}`, amount);
  expect([shares.of("ann"), shares.total]).toEqual([7, 7]);
});

it("notices when another user comes to hold most", () => {
  const shares = new UserShares();
  const refused = () => ["ann", "bob", "cat"].filter((user) => shares.exceeds(user, 1, LIMIT));
  shares.add("ann", 60);
  shares.add("bob", 50);
  expect(refused()).toEqual(["ann"]);
  shares.add("ann", -10);
  expect(refused()).toEqual(["ann", "bob"]);
  shares.add("bob", 5);
  expect(refused()).toEqual(["bob"]);
});
