import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { explainFailure } from "../src/backup/make.ts";

it("explains that a node has no backup method, and leaves other errors as they are", () => {
  const missing = new RingtideError("UNSUPPORTED", "this port has no method /ringtide.v1.Client/Backup");
  expect(explainFailure(missing, undefined)).toMatchObject({
    code: "UNSUPPORTED",
    message: "backups can be made once all nodes have this version",
  });
  for (const other of [new RingtideError("UNSUPPORTED", "a newer format"), new RingtideError("INTERNAL", "Backup")])
    expect(explainFailure(other, undefined)).toBe(other);
});
