import type { ReplicaStorage } from "@ringtide/engine";
import type { ReplicaSnapshot, SnapshotInstaller } from "../group/group-replica.ts";

interface DataSnapshotParts {
  readonly storage: () => ReplicaStorage;
  readonly directory: () => string;
  readonly stored: SnapshotInstaller;
  /** The data files that were verified for a snapshot. */
  readonly known: Set<string>;
  /** Closes the replica, lets `install` change its state on disk, and reopens it. */
  readonly replace: (install: () => Promise<void>) => Promise<void>;
}

/** Gives snapshot transfers access to an open replica of a data group. */
export function dataSnapshot({ storage, directory, stored, known, replace }: DataSnapshotParts): ReplicaSnapshot {
  return {
    get exporter() {
      return storage();
    },
    isSmall: false,
    get directory() {
      return directory();
    },
    present: (manifest, check) => {
      // Forgets files that were compacted meanwhile.
      const files = storage().files();
      const names = new Set(files.map(({ name }) => name));
      for (const identity of known) if (!names.has(identity.split(" ")[0] ?? "")) known.delete(identity);
      return stored.present(manifest, { ...check, known });
    },
    check: (from, manifest, check) => stored.check(from, manifest, { ...check, known }),
    install: (from, manifest, checked) => replace(() => stored.install(from, manifest, checked)),
  };
}
