import { expect, it } from "vitest";
import { refusal } from "../src/s3-answers.ts";

it.each([
  [400, "RequestTimeout", "OVERLOADED"],
  [400, "IncompleteBody", "OVERLOADED"],
  [409, "OperationAborted", "OVERLOADED"],
  // Completing a multipart upload returns 200 before the outcome is known.
  [200, "InternalError", "OVERLOADED"],
  [200, "SlowDown", "OVERLOADED"],
  [400, "XMinioAdminBucketQuotaExceeded", "DISK_FULL"],
  [403, "QuotaExceeded", "DISK_FULL"],
  [403, "AccessDenied", "NO_PERMISSION"],
  [400, "BadDigest", "OVERLOADED"],
  [400, "InvalidToken", "UNAUTHENTICATED"],
  [507, "XMinioStorageFull", "DISK_FULL"],
  [501, "NotImplemented", "UNSUPPORTED"],
  [505, "HttpVersionNotSupported", "UNSUPPORTED"],
  [400, "InvalidArgument", "UNSUPPORTED"],
])("takes %i %s of S3 for %s", (status, said, code) => {
  expect(refusal("PUT", status, `<Error><Code>${said}</Code></Error>`).code).toBe(code);
});
