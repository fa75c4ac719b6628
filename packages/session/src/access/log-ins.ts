import { type Access, type ClusterFront, ROOT_USER } from "@ringtide/cluster";
import { type Clock, DOORS, type DoorName, knows, type Passwords, RingtideError } from "@ringtide/common";
import type { Audit } from "./audit.ts";
import { LogInQueue } from "./log-in-queue.ts";
import type { Principal } from "./principal.ts";
import type { UsersFront } from "./rights.ts";

export interface LogInOptions {
  readonly cluster: UsersFront & Pick<ClusterFront, "metaFreshness">;
  readonly clock: Clock;
  readonly passwords: Passwords;
  readonly audit: Audit;
  /** What the owner of the data directory may use as the password of root. Undefined: nothing. */
  readonly ownerKey: string | undefined;
}

export interface LogInRequest {
  /** Empty: the caller names no user. */
  readonly user: string;
  readonly password: string;
  readonly from: string;
  /** The door to whose port the caller came. */
  readonly door: DoorName;
  /** The door that serves the caller, if it is another one. */
  readonly servedBy?: DoorName;
}

/** The password that root has in a new cluster, as in IoTDB. */
const INITIAL_PASSWORD = "root";

/** How long a node asks the meta leader whether a password that it does not know is new. Enough for an election. */
const CONFIRM_MS = 4000;

/** Right passwords that need no second check. */
const MAX_KNOWN = 10_000;

/** Finds out who a caller is. */
export class LogIns {
  readonly #options: LogInOptions;
  readonly #queue: LogInQueue;
  /** Marks of users with their right passwords. The one that was used longest ago comes first. */
  readonly #known = new Set<string>();
  /** Checks under way, so that many log-ins with one password need one check. */
  readonly #checks = new Map<string, Promise<boolean>>();
  /** Users whose credentials are being renewed. */
  readonly #renewals = new Set<string>();
  /** True once the leader of the meta group has told this node what there is. */
  #isUpToDate = false;
  /** A credential that no password proves, so that an unknown user takes as long as a wrong password. */
  #nobody: Promise<string> | undefined;

  constructor(options: LogInOptions) {
    this.#options = options;
    this.#queue = new LogInQueue(options.clock);
  }

  /** UNAUTHENTICATED for a wrong user or password. The error does not tell which. */
  async logIn(given: LogInRequest): Promise<Principal> {
    const request = { ...given, user: given.user.normalize("NFC") };
    const { metaState, metaFreshness, coordinator } = this.#options.cluster;
    await metaFreshness.pending();
    const { access } = metaState;
    if (countsAsRoot(request, access)) {
      // A node that was away may not have heard yet that the cluster asks for passwords.
      if (!this.#isUpToDate) this.#isUpToDate = (await coordinator.catchUpMetaForWrite()) === "leader";
      if (countsAsRoot(request, access)) return this.#welcome(ROOT_USER, request);
    }
    if (request.user === "") return this.#refuse(request);
    if (await this.#isRight(request)) return this.#welcome(request.user, request);
    // Another node may have just created the user, or changed the password.
    const before = access.changes;
    const served = await coordinator.catchUpMetaForWrite(metaFreshness.hearsMajority ? CONFIRM_MS : undefined);
    if (access.changes !== before && (await this.#isRight(request))) return this.#welcome(request.user, request);
    return served === "leader" ? this.#refuse(request) : this.#refuseUnconfirmed(request);
  }

  /**
   * For programs of the owner of the data directory: only the owner's key counts, whatever the cluster asks of others.
   * UNAUTHENTICATED for anything else.
   */
  requireOwner(request: LogInRequest): void {
    if (!this.#isOwner(request)) this.#refuse(request);
  }

  #isOwner({ user, password }: Pick<LogInRequest, "user" | "password">): boolean {
    const { ownerKey, passwords } = this.#options;
    return user === ROOT_USER && ownerKey !== undefined && passwords.markOf(password) === passwords.markOf(ownerKey);
  }

  #welcome(name: string, { from, door }: LogInRequest): Principal {
    return { name, credential: this.#options.cluster.metaState.access.credentialOf(name), from, door };
  }

  #auditRefusal({ user, from, door }: LogInRequest): void {
    const reason = user === "" ? "names no user" : "wrong user or password";
    this.#options.audit({ event: "log-in refused", user, from, door: DOORS[door].port, reason });
  }

  #refuse(request: LogInRequest): never {
    this.#auditRefusal(request);
    if (request.user !== "") throw new RingtideError("UNAUTHENTICATED", "the user or the password is wrong");
    throw new RingtideError(
      "UNAUTHENTICATED",
      "this cluster asks for a user and a password, and the caller names none",
    );
  }

  /** The password is wrong by this node's state, which may be out of date. */
  #refuseUnconfirmed(request: LogInRequest): never {
    this.#auditRefusal(request);
    // As for a node that is starting: this code makes clients try another node, or try again.
    if (this.#options.cluster.metaFreshness.hearsMajority)
      throw new RingtideError(
        "NET_UNREACHABLE",
        "this node does not know this user and password, and is still catching up with the cluster: try again",
      );
    throw new RingtideError(
      "UNAUTHENTICATED",
      "the user or the password is wrong, or has changed recently: this node reaches no majority of the cluster to find out",
    );
  }

  async #isRight({ user, password, from }: LogInRequest): Promise<boolean> {
    const { cluster, passwords } = this.#options;
    const { access } = cluster.metaState;
    if (this.#isOwner({ user, password })) return true;
    const credential = access.credentialOf(user);
    if (user === ROOT_USER && credential === undefined) return password === INITIAL_PASSWORD;
    const mark = passwords.markOf(user, password, credential ?? "");
    // A credential that can be renewed is checked again, because that takes the password.
    if (!this.#isToRenew(credential) && this.#known.delete(mark)) {
      this.#known.add(mark);
      return true;
    }
    const machine = from.slice(0, from.lastIndexOf(":"));
    return this.#checks.get(mark) ?? this.#check(mark, machine, user, password, credential);
  }

  #check(
    mark: string,
    machine: string,
    user: string,
    password: string,
    credential: string | undefined,
  ): Promise<boolean> {
    const { passwords } = this.#options;
    const check = this.#queue
      .check(machine, user, async () => {
        this.#nobody ??= passwords.credentialOf("");
        const isRight = await passwords.verify(password, credential ?? (await this.#nobody));
        if (credential === undefined) return false;
        // Also for a wrong password, which else would take less time than for a user who does not exist.
        const renewed = passwords.isOutdated(credential) && (await passwords.credentialOf(password, credential));
        if (isRight && renewed !== false) this.#renew(user, password, credential, renewed);
        return isRight;
      })
      .then((isRight) => {
        if (isRight) this.#remember(mark);
        return isRight;
      })
      .finally(() => this.#checks.delete(mark));
    this.#checks.set(mark, check);
    return check;
  }

  #isToRenew(credential: string | undefined): boolean {
    const { cluster, passwords } = this.#options;
    return (
      credential !== undefined && knows(cluster.metaState, "renewedCredentials") && passwords.isOutdated(credential)
    );
  }

  /** Has the cluster keep the stronger credential. The log-in does not wait for it; if it fails, the next one tries again. */
  #renew(user: string, password: string, before: string, credential: string): void {
    if (!this.#isToRenew(before) || this.#renewals.has(user)) return;
    this.#renewals.add(user);
    this.#remember(this.#options.passwords.markOf(user, password, credential));
    this.#options.cluster.coordinator
      .writeMeta(undefined, { kind: "renewCredential", user, before, credential })
      .catch(() => undefined)
      .finally(() => this.#renewals.delete(user));
  }

  #remember(mark: string): void {
    this.#known.add(mark);
    const [oldest] = this.#known;
    if (this.#known.size > MAX_KNOWN && oldest !== undefined) this.#known.delete(oldest);
  }
}

/**
 * Programs made before there were users name none, or any: they go on until users exist or root has a password of its
 * own. A client of IoTDB always had to name root.
 */
function countsAsRoot({ user, password, door, servedBy = door }: LogInRequest, access: Access): boolean {
  if (DOORS[servedBy].namesUser || !access.isOpen) return false;
  return user === "" || (user === ROOT_USER && password === "") || !access.hasUsers;
}
