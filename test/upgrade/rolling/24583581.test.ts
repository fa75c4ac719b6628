import { describeRollingUpgrade } from "./rolling-upgrade.ts";

describeRollingUpgrade("24583581", {
  reports: { itself: "0.4.0", others: "0.4.0" },
  wildcard: 200,
  user: "",
});
