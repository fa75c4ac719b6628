import { readdirSync } from "node:fs";
import { VERSION } from "@ringtide/common";
import { expect, it } from "vitest";
import { checkoutOf } from "../../../bench/support/release.ts";
import { canTest } from "../../robustness/support/capabilities.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import { PREVIOUS } from "../../upgrade/support/releases.ts";
import { builtCheckout, onHost } from "./kit.ts";
import { follow } from "./site.ts";

const MOST_MS = 1_200_000;

const hasNamespaces = canTest("the installation guide", "namespaces");

it.runIf(hasNamespaces)(
  "the x64 archive runs for an ordinary user without a network or Node.js, and survives a kill",
  async () => {
    const out = await follow("docs/install.md", `${import.meta.dirname}/follow-archive.ts`);
    expect(out).toContain("the archive has run offline");
  },
  MOST_MS,
);

it.runIf(hasNamespaces && canTest("the installation guide", "systemd"))(
  "the commands that build, install and upgrade Ringtide end in a running node",
  async () => {
    const checkout = await builtCheckout();
    const archives = `${checkout}/archives`;
    const names = ["linux-arm64.tar.gz", "linux-x64.tar.gz", "win-x64.zip"].map((name) => `${VERSION}-${name}`);
    const files = ["ringtide", "ringtide-tables"].flatMap((kind) => names.map((name) => `${kind}-${name}`));
    expect(readdirSync(archives).sort()).toEqual(["SHA256SUMS", ...files]);
    expect(await onHost("sha256sum --check SHA256SUMS", archives)).toBe(files.map((name) => `${name}: OK`).join("\n"));
    // npm ci has cached the packages, but an offline installation without a lock file also needs their metadata.
    await onHost('npm install --prefix "$1" ./ringtide-*.tgz', checkout, temporaryDirectory());
    const out = await follow("docs/install.md", `${import.meta.dirname}/follow-install.ts`, {
      SITE_ARCHIVES: archives,
      SITE_CHECKOUT: checkout,
      SITE_RELEASE: checkoutOf(PREVIOUS.commit).directory,
      SITE_NPM_CACHE: await onHost("npm config get cache", checkout),
      SITE_REGISTRY: await onHost("npm config get registry", checkout),
    });
    expect(out).toContain("every installation has ended in a running node");
  },
  MOST_MS,
);
