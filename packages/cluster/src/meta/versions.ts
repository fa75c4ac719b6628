import { supports } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import { type EncoderVersion, knownEncoderVersion } from "@ringtide/tsfile";
import * as v from "valibot";
import { ofKind } from "../base/command-schema.ts";
import { type ClusterVersion, knownClusterVersion } from "../base/version.ts";
import type { MetaPart } from "./part.ts";

/**
 * The commands that switch the cluster to a newer encoder or cluster version. Throws FORMAT_UNKNOWN if this release is
 * too old for the version.
 */
export const VERSION_COMMAND = v.variant("kind", [
  /** All members support this block encoder, so it is used from now on. */
  ofKind("setEncoderVersion", { version: v.pipe(v.number(), v.transform(knownEncoderVersion)) }),
  /** All members support this version, so they may use its features. */
  ofKind("setClusterVersion", { version: v.pipe(v.number(), v.transform(knownClusterVersion)) }),
]);
type VersionCommand = v.InferOutput<typeof VERSION_COMMAND>;

interface StoredVersions {
  /** The block encoder version. Old states omit it, which means 1. */
  readonly encoderVersion?: number;
  /** The cluster version. It is omitted while it is 1. */
  readonly clusterVersion?: number;
  readonly hasUntrackedData?: true;
}

/** The newest versions that all members support. */
export class Versions implements MetaPart<VersionCommand, StoredVersions> {
  #encoder: EncoderVersion = 1;
  #cluster: ClusterVersion = 1;
  #hasUntrackedData = false;
  readonly #hasData: () => boolean;

  constructor(hasData: () => boolean) {
    this.#hasData = hasData;
  }

  /** True if the cluster had data before the feature `changesSince`. Rows may then be gone without a horizon. */
  get hasUntrackedData(): boolean {
    return this.#hasUntrackedData;
  }

  get encoder(): EncoderVersion {
    return this.#encoder;
  }

  get cluster(): ClusterVersion {
    return this.#cluster;
  }

  execute(command: VersionCommand): ApplyOutcome {
    // Versions never decrease, because a command of an earlier leader may be applied late.
    if (command.kind === "setEncoderVersion") {
      if (command.version > this.#encoder) this.#encoder = command.version;
    } else if (command.version > this.#cluster) {
      const wasTracked = supports({ clusterVersion: this.#cluster }, "changesSince");
      this.#cluster = command.version;
      if (!wasTracked && supports({ clusterVersion: this.#cluster }, "changesSince"))
        this.#hasUntrackedData = this.#hasData();
    }
    return { ok: true, affected: 0 };
  }

  store(): StoredVersions {
    return {
      encoderVersion: this.#encoder,
      ...(this.#cluster > 1 && { clusterVersion: this.#cluster }),
      ...(this.#hasUntrackedData && { hasUntrackedData: true }),
    };
  }

  restore({ encoderVersion = 1, clusterVersion = 1, hasUntrackedData }: StoredVersions): void {
    this.#hasUntrackedData = hasUntrackedData === true;
    this.#encoder = knownEncoderVersion(encoderVersion);
    this.#cluster = knownClusterVersion(clusterVersion);
  }
}
