import { describeRollingUpgrade } from "./rolling-upgrade.ts";

describeRollingUpgrade("7e4ced9c", {
  reports: { itself: "0.3.0", others: "0.3.0" },
  wildcard: 200,
  user: "",
});
