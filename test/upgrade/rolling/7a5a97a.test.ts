import { describeRollingUpgrade } from "./rolling-upgrade.ts";

describeRollingUpgrade("7a5a97a", {
  reports: { itself: null, others: undefined },
  wildcard: 703,
  user: "UNSUPPORTED",
});
