import { type Clock, type Disk, type Random, RingtideError } from "@ringtide/common";
import { absolutePath, pathOfFileUrl } from "@ringtide/common/node";
import type { BrowsableStore } from "./api.ts";
import { DiskStore } from "./disk-store.ts";
import type { Environment } from "./environment.ts";
import { hdfsPlaceIn } from "./hadoop-conf.ts";
import { hdfsIdentityIn } from "./hadoop-token.ts";
import { HdfsStore } from "./hdfs-store.ts";
import { credentialsIn, placeIn } from "./s3-environment.ts";
import { routeTo } from "./s3-proxy.ts";
import { MachineRole } from "./s3-role.ts";
import { S3Store } from "./s3-store.ts";

interface StorePorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  /** Supplies the endpoints and credentials for S3 and HDFS. */
  readonly environment: Environment;
}

/** Opens a path, file:///path, s3://bucket/path or hdfs://host/path. Sends no request yet. */
export async function openStore(place: string, ports: StorePorts): Promise<BrowsableStore> {
  if (!/^[a-z][a-z\d+.-]*:\/\//i.test(place)) return new DiskStore(absolutePath(place), ports);
  if (!URL.canParse(place)) throw refused(place, "is not a valid URL");
  const { environment } = ports;
  const url = new URL(place);
  // Other users of the machine could read credentials in a URL.
  if (url.username !== "" || url.password !== "")
    throw refused(`${url.protocol}//…@${url.host}${url.pathname}`, "must not contain a user or password");
  if (url.search !== "" || url.hash !== "") throw refused(place, "must not contain a query or fragment");
  const folder = decodeURIComponent(url.pathname).replaceAll(/^\/+|\/+$/g, "");
  if (url.protocol === "s3:") {
    const role = new MachineRole(environment, ports.clock);
    const credentials = () => credentialsIn(environment, role);
    const s3 = await placeIn(url.host, folder, environment);
    return new S3Store(s3, { ...ports, credentials, route: routeTo(s3.endpoint, environment) });
  }
  if (url.protocol === "hdfs:") {
    const hdfs = await hdfsPlaceIn(url.host, `/${folder}`, environment);
    const identity = () => hdfsIdentityIn(environment, new URL(hdfs.name).host, ports.clock);
    return new HdfsStore(hdfs, { ...ports, identity });
  }
  if (url.protocol !== "file:")
    throw refused(place, "has an unsupported scheme: use file:///path, s3://bucket/path or hdfs://host/path");
  if (url.host !== "") throw refused(place, "must not contain a host: use file:///path");
  return new DiskStore(pathOfFileUrl(url.href), ports);
}

function refused(place: string, why: string): RingtideError {
  return new RingtideError("CONFIG_INVALID_VALUE", `${place} ${why}`);
}
