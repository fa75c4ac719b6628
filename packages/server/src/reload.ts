import { type Config, LIVE_KEYS, type LoadedConfig, type Logger, type Setting } from "@ringtide/common";
import type { ReloadedKey } from "@ringtide/session";

type Follower = (config: Config) => void;

/** Reloads the configuration while the node runs, for LOAD CONFIGURATION. */
export class ConfigReload {
  readonly #read: () => LoadedConfig;
  readonly #logger: Logger;
  readonly #followers: Follower[] = [];
  #settings: readonly Setting[];

  constructor(running: Pick<LoadedConfig, "settings">, read: () => LoadedConfig, logger: Logger) {
    this.#settings = running.settings;
    this.#read = read;
    this.#logger = logger;
  }

  /** The settings in effect, and their sources. */
  get settings(): readonly Setting[] {
    return this.#settings;
  }

  /** Registers a callback that applies the reloadable keys after each reload. */
  follow(follower: Follower): void {
    this.#followers.push(follower);
  }

  /** Returns the keys whose values differ from those in effect. An invalid configuration changes nothing. */
  load(): readonly ReloadedKey[] {
    const { config, settings } = this.#read();
    const running = new Map(this.#settings.map((setting) => [setting.key, setting]));
    const changed = settings
      .filter(({ key, value }) => value !== running.get(key)?.value)
      .map(({ key }) => ({ key, isLive: LIVE_KEYS.has(key) }));
    this.#settings = settings.map((setting) =>
      LIVE_KEYS.has(setting.key) ? setting : (running.get(setting.key) ?? setting),
    );
    const keysOf = (wanted: boolean) => changed.filter(({ isLive }) => isLive === wanted).map(({ key }) => key);
    this.#logger.info("configuration reloaded", { changed: keysOf(true), needRestart: keysOf(false) });
    for (const follower of this.#followers) follower(config);
    return changed;
  }
}
