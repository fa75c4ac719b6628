import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort, letTimePass } from "@ringtide/testkit/testing";

const PREFIX = join(import.meta.dirname, "../../../node_modules/.cache/minio");
const SERVER = join(PREFIX, "bin/minio");

/** A private S3 server with one bucket. */
export class Minio {
  readonly credentials = { accessKeyId: "tester", secretAccessKey: "a secret of tests" };
  readonly bucket = "bucket";
  readonly port: number;
  #process: ChildProcess;
  readonly #directory: string;

  private constructor(port: number, directory: string) {
    this.port = port;
    this.#directory = directory;
    mkdirSync(join(directory, "data", this.bucket), { recursive: true });
    this.#process = this.#spawn();
  }

  #spawn(): ChildProcess {
    const [port, directory] = [this.port, this.#directory];
    return spawn(SERVER, ["server", "--quiet", "--address", `127.0.0.1:${port}`, join(directory, "data")], {
      env: {
        ...{ HOME: directory, MINIO_BROWSER: "off", MINIO_UPDATE: "off" },
        ...{ MINIO_ROOT_USER: this.credentials.accessKeyId, MINIO_ROOT_PASSWORD: this.credentials.secretAccessKey },
      },
      stdio: "ignore",
    });
  }

  /** Returns undefined and prints why if MinIO cannot be installed. S3_SERVER=required throws instead. */
  static async start(): Promise<Minio | undefined> {
    try {
      if (!existsSync(SERVER))
        execFileSync("micromamba", ["create", "-y", "-q", "-p", PREFIX, "-c", "conda-forge", "minio-server"]);
    } catch (error) {
      if (process.env["S3_SERVER"] === "required") throw error;
      console.warn(`SKIPPED: a real S3 server; conda-forge's minio-server cannot be installed: ${String(error)}`);
      return undefined;
    }
    const minio = new Minio(await freePort(), mkdtempSync(join(tmpdir(), "ringtide-s3-")));
    await minio.#awaitReady();
    return minio;
  }

  /** Kills the server, and starts it again with its data. */
  async restart(downMs: number): Promise<void> {
    this.kill();
    await Promise.all([once(this.#process, "exit"), letTimePass(downMs)]);
    this.#process = this.#spawn();
    await this.#awaitReady();
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }

  async #awaitReady(): Promise<void> {
    await eventually("the S3 server has started", () => this.#isReady());
  }

  async #isReady(): Promise<boolean> {
    const answer = await fetch(`http://127.0.0.1:${this.port}/minio/health/live`).catch(() => undefined);
    return answer?.ok === true;
  }

  async end(): Promise<void> {
    if (this.#process.exitCode === null) {
      this.#process.kill("SIGKILL");
      await once(this.#process, "exit");
    }
    rmSync(this.#directory, { recursive: true });
  }
}
