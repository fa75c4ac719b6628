import { isFull } from "@ringtide/testkit/testing";
import { describeRollingUpgrade } from "./rolling-upgrade.ts";

// Two cores cannot carry this whole scenario beside that of the newest release, which also has sensors.
describeRollingUpgrade(
  "24583581",
  {
    reports: { itself: "0.4.0", others: "0.4.0" },
    wildcard: 200,
    user: "",
  },
  { onlyCases: !isFull },
);
