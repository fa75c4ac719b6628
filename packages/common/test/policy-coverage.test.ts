import { expect, it } from "vitest";
import { omittedPolicies, type PolicyMap } from "../src/policy-coverage.ts";

const POLICIES: PolicyMap = new Map([
  ["a.b", { paths: ['root."a.b/c d"'], defaultPath: 'root."a.b"', formerDefaults: [] }],
  ["db", { paths: ["root.db", "root.db/month"], defaultPath: "root.db", formerDefaults: [] }],
]);

it.each([
  [["root.db"], ["root.db/month"]],
  [["root.db.m.*!"], ["root.db/month"]],
  [["root.*b.**"], ["root.db/month"]],
  [["root.db.a", "root.db/month.b"], ["root.db/month"]],
  [['root."a.b".**'], ['root."a.b/c d"']],
  [["root.db.a.v", "root.db/month.**"], []],
  [["root.db.a", "root.*.a"], []],
  [["root.db*.**"], []],
  [["root.db/month"], []],
  [["root.db2"], []],
  [["root.db", "root.**"], []],
  [["**"], []],
])("%j omits the policies %j", (patterns, expected) => {
  expect(omittedPolicies(patterns, POLICIES).flatMap(({ omitted }) => omitted)).toEqual(expected);
});
