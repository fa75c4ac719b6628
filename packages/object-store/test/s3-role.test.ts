import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { openStore } from "../src/index.ts";
import { MachineRole } from "../src/s3-role.ts";
import { temporaryDirectory } from "./support.ts";

const HOUR_MS = 3_600_000;
const ROLES = "/latest/meta-data/iam/security-credentials/";

/** Mocks the metadata service on loopback. A number is a status without a body. */
async function serve(answer: (request: IncomingMessage) => string | number): Promise<string> {
  const server = createServer((request, response) => {
    const given = answer(request);
    response.writeHead(typeof given === "number" ? given : 200, { connection: "close" });
    response.end(typeof given === "number" ? "" : given);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const credentials = (id: string, endMs: number) =>
  JSON.stringify({ AccessKeyId: id, SecretAccessKey: "secret", Token: "t", Expiration: new Date(endMs).toISOString() });

it("signs with the role of an instance, unless there are keys", async () => {
  const signers: string[] = [];
  const url = await serve(({ method, url: path, headers }) => {
    if (path?.startsWith("/bucket") === true) {
      const [, key] = /Credential=(\w+)/.exec(headers.authorization ?? "") ?? [];
      signers.push(`${key} ${String(headers["x-amz-security-token"])}`);
      return 204;
    }
    if (method === "PUT")
      return path === "/latest/api/token" && headers["x-aws-ec2-metadata-token-ttl-seconds"] ? "pass" : 400;
    if (headers["x-aws-ec2-metadata-token"] !== "pass") return 401;
    if (path === ROLES) return "archive\n";
    return path === `${ROLES}archive` ? credentials("role", Date.now() + HOUR_MS) : 404;
  });
  const platform = { HOME: temporaryDirectory(), AWS_ENDPOINT_URL: url, AWS_EC2_METADATA_SERVICE_ENDPOINT: `${url}/` };
  const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom };
  for (const environment of [platform, { ...platform, AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "s" }])
    await (await openStore("s3://bucket", { ...ports, environment })).remove("a");
  expect(signers).toEqual(["role t", "key undefined"]);
});

it("renews the credentials of a container before they expire, rereading the token file", async () => {
  let nowMs = 0;
  const file = join(temporaryDirectory(), "token");
  const url = await serve(({ headers }) => credentials(headers.authorization ?? "", nowMs + HOUR_MS));
  const environment = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file };
  const role = new MachineRole(environment, { wallMs: () => nowMs });
  const keys: unknown[] = [];
  for (const minutes of [0, 50, 56]) {
    nowMs = minutes * 60_000;
    writeFileSync(file, `at${minutes}\n`);
    keys.push((await role.credentials())?.accessKeyId);
  }
  expect(keys).toEqual(["at0", "at0", "at56"]);
});

it.each([
  [404, "UNAUTHENTICATED", "Give the machine a role"],
  [501, "UNAUTHENTICATED", "status 501"],
  [503, "NET_UNREACHABLE", "status 503"],
  ['{"SecretAccessKey": "secret', "UNAUTHENTICATED", "is not JSON"],
  ["null", "UNAUTHENTICATED", "has no credentials"],
])("reports the invalid response %s without leaking a secret", async (answer, code, message) => {
  const environment = { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${await serve(() => answer)}/secret` };
  const error: unknown = await new MachineRole(environment, holdingClock)
    .credentials()
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code, message: expect.stringContaining(message) });
  expect(String(error)).not.toContain("secret");
});

it("does not contact a metadata service that is disabled or whose variable is empty", async () => {
  const url = await serve(() => 404);
  for (const environment of [
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: "", AWS_EC2_METADATA_SERVICE_ENDPOINT: "" },
    { AWS_EC2_METADATA_SERVICE_ENDPOINT: url, AWS_EC2_METADATA_DISABLED: "True" },
  ])
    await expect(new MachineRole(environment, holdingClock).credentials()).resolves.toBeUndefined();
});
