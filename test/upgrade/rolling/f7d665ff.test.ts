import { describeRollingUpgrade } from "./rolling-upgrade.ts";

describeRollingUpgrade("f7d665ff", {
  reports: { itself: "0.5.0", others: "0.5.0" },
  wildcard: 200,
  user: "",
});
