import { describeRollingUpgrade } from "./rolling-upgrade.ts";

describeRollingUpgrade("c8c11993", {
  reports: { itself: "0.2.0", others: "0.2.0" },
  wildcard: 200,
  user: "",
});
