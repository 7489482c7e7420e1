/** The parts of the suite, in the order in which they run. */
import { BITNAMI_PARTS } from "./bitnami/move.ts";
import {
  evictLeader,
  installByGuide,
  loseLeadersVolume,
  renewCertificates,
  scale,
} from "./events.ts";
import type { Namespace } from "./namespace.ts";
import { takeOver } from "./takeover.ts";
import { lastImage, rollingUpgrade, upgradeLastRelease } from "./upgrades.ts";

export interface Part {
  /**
   * Installs what the part needs, while the machine's network can be reached. Returns the archives
   * of further images by their full names.
   */
  readonly prepare?: () => Readonly<Record<string, string>>;
  /** Runs in the node's network, with an empty namespace. Rejects if it finds a problem. */
  readonly run: (namespace: Namespace) => Promise<void>;
}

export const PARTS: Readonly<Record<string, Part>> = {
  install: { run: installByGuide },
  eviction: { run: evictLeader },
  volume: { run: loseLeadersVolume },
  scaling: { run: scale },
  certificates: { run: renewCertificates },
  takeover: { run: takeOver },
  rolling: { run: rollingUpgrade },
  upgrade: { prepare: lastImage, run: upgradeLastRelease },
  ...BITNAMI_PARTS,
};
