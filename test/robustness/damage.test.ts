import { isFull } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { DAMAGES, type Damage, damageRun } from "./support/damage-run.ts";

/**
 * Other tests cover damaged files, and stale copies that their generation reveals. A replica that has diverged is
 * detected within a minute.
 */
const NAMES = isFull ? ["copy-within-the-hour", "bug-leader"] : ["copy-within-the-hour"];

it.each(NAMES)("fails no query and no write, and loses no row: %s", { timeout: 600_000 }, async (name) => {
  const result = await damageRun(DAMAGES.get(name) as Damage);
  console.log(JSON.stringify(result));
  expect(result).toMatchObject({ failedQueries: [], failedWrites: 0, lostRows: 0 });
});
