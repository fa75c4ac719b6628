import { describeRollingUpgrade } from "./rolling-upgrade.ts";

describeRollingUpgrade("baef76a0c", {
  reports: { itself: "0.6.0", others: "0.6.0" },
  wildcard: 200,
  user: "",
});
