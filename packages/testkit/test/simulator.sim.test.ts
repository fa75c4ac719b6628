import { it } from "vitest";
import { expectSeedsToPass } from "./support/simulator.ts";

// `simulator.long.test.ts` runs more seeds.
it("one seed of the simulator keeps every invariant", () => expectSeedsToPass(1));
