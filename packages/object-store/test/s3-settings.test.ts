import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { Environment } from "../src/index.ts";
import { credentialsIn, placeIn } from "../src/s3-environment.ts";
import { temporaryDirectory } from "./support.ts";

/* The rules of the "AWS SDKs and Tools Reference Guide". No test here makes a request. */

function home(files: { readonly config?: string; readonly credentials?: string }): Environment {
  const HOME = temporaryDirectory();
  mkdirSync(join(HOME, ".aws"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(HOME, ".aws", name), text);
  return { HOME };
}

const keysOf = (name: string) => `aws_access_key_id = ${name}\naws_secret_access_key = ${name}-secret\n`;
const from = (name: string) => ({ accessKeyId: name, secretAccessKey: `${name}-secret` });
const KEYS = { AWS_ACCESS_KEY_ID: "env", AWS_SECRET_ACCESS_KEY: "env-secret" };
const ROLE = { credentials: async () => from("role") };

describe("credentials", () => {
  it("take key, secret and token from one source: environment, credentials file, config file, role", async () => {
    const config = `[default]\n${keysOf("config")}aws_session_token = of-config\n`;
    const both = home({ config, credentials: `[default]\n${keysOf("file")}` });
    expect(await credentialsIn({ ...both, ...KEYS }, ROLE)).toEqual(from("env"));
    expect(await credentialsIn({ ...both, AWS_SESSION_TOKEN: "stray" }, ROLE)).toEqual(from("file"));
    expect(await credentialsIn({ ...both, AWS_SECRET_ACCESS_KEY: "stray" }, ROLE)).toEqual(from("file"));
    expect(await credentialsIn(home({ config }), ROLE)).toEqual({ ...from("config"), sessionToken: "of-config" });
    expect(await credentialsIn(home({}), ROLE)).toEqual(from("role"));
  });

  it("complete a key with the secret of another source, and are refused without any", async () => {
    const files = home({ credentials: "[default]\naws_access_key_id = a" });
    const split = await credentialsIn({ ...files, AWS_SECRET_ACCESS_KEY: "s" }, ROLE);
    expect(split).toEqual({ accessKeyId: "a", secretAccessKey: "s" });
    await expect(credentialsIn({ ...files, AWS_ACCESS_KEY_ID: "a" }, ROLE)).rejects.toThrow("AWS_SECRET_ACCESS_KEY");
    await expect(credentialsIn(files, ROLE)).rejects.toThrow("aws_secret_access_key");
  });

  it.each(["role_arn", "sso_session"])(
    "are the keys that a login tool has stored in a profile with %s",
    async (key) => {
      const files = home({ config: `[default]\n${key} = x\n`, credentials: `[default]\n${keysOf("file")}` });
      expect(await credentialsIn(files, ROLE)).toEqual(from("file"));
    },
  );

  it.each(["role_arn", "sso_session", "sso_start_url", "credential_process"])(
    "of another identity never stand in for a profile with %s",
    async (key) => {
      const files = home({ config: `[default]\n${key} = x\n` });
      await expect(credentialsIn(files, ROLE)).rejects.toMatchObject({ message: expect.stringContaining(key) });
      expect(await credentialsIn({ ...files, ...KEYS })).toEqual(from("env"));
    },
  );
});

it("treats an empty variable as unset", async () => {
  const config = `[default]\nregion = eu-north-1\nendpoint_url = http://store\n${keysOf("config")}`;
  const names = [
    ...["ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN", "PROFILE", "REGION", "DEFAULT_REGION"],
    ...["ENDPOINT_URL", "ENDPOINT_URL_S3", "CONFIG_FILE", "SHARED_CREDENTIALS_FILE"],
  ];
  const files = home({ config });
  for (const name of names) {
    const environment = { ...files, [`AWS_${name}`]: "" };
    await expect(credentialsIn(environment), name).resolves.toEqual(from("config"));
    await expect(placeIn("b", "", environment), name).resolves.toMatchObject({
      region: "eu-north-1",
      endpoint: "http://store",
    });
  }
});

it("does without a home directory that cannot be read, and names it when that leaves no credentials", async () => {
  const unreadable = { HOME: "/dev/null" };
  await expect(credentialsIn({ ...unreadable, ...KEYS })).resolves.toEqual(from("env"));
  await expect(credentialsIn(unreadable, ROLE)).resolves.toEqual(from("role"));
  await expect(placeIn("b", "", unreadable)).resolves.toMatchObject({ region: "us-east-1" });
  await expect(credentialsIn(unreadable)).rejects.toThrow(/no credentials.*\/dev\/null\/.aws\/credentials/);
  await expect(credentialsIn({ ...unreadable, AWS_PROFILE: "a" })).rejects.toThrow("/dev/null/.aws/config");
  await expect(placeIn("b", "", { ...unreadable, AWS_CONFIG_FILE: "/dev/null/x" })).rejects.toThrow("AWS_CONFIG_FILE");
});

describe("the endpoint", () => {
  const config = `
[default] ; the usual one
services = local
endpoint_url = http://profile  # for all services
[profile plain]
endpoint_url = http://profile
sts =
  endpoint_url = http://sts
[profile plugin]
s3 =
  endpoint_url = http://plugin
region = cn-north-1
[profile lost]
services = misspelt
[services local]
s3 =
  # beside the cluster
  endpoint_url = http://services
dynamodb =
  endpoint_url = http://dynamodb
`;
  const IGNORED = { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "true", AWS_ENDPOINT_URL: "http://all" };

  it.each([
    [{ AWS_ENDPOINT_URL_S3: "http://s3", AWS_ENDPOINT_URL: "http://all" }, "http://s3"],
    [{ AWS_ENDPOINT_URL: "http://all" }, "http://all"],
    [{}, "http://services"],
    [{ AWS_CONFIG_FILE: "~/.aws/config" }, "http://services"],
    [{ AWS_PROFILE: "plain" }, "http://profile"],
    [{ AWS_PROFILE: "plugin" }, "http://plugin"],
    [IGNORED, "https://s3.us-east-1.amazonaws.com"],
    [{ ...IGNORED, AWS_PROFILE: "plugin" }, "https://s3.cn-north-1.amazonaws.com.cn"],
  ])("with %j is %s", async (variables, endpoint) => {
    await expect(placeIn("b", "", { ...home({ config }), ...variables })).resolves.toMatchObject({ endpoint });
  });

  it("is never guessed when its setting is wrong", async () => {
    await expect(placeIn("b", "", { ...home({ config }), AWS_PROFILE: "lost" })).rejects.toThrow("[services misspelt]");
    await expect(placeIn("b", "", { ...home({}), AWS_ENDPOINT_URL_S3: "store:9000" })).rejects.toThrow(
      /AWS_ENDPOINT_URL_S3.*http/,
    );
  });
});
