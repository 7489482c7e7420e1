import { dataDirPaths, nodeFileIo, prepareDataDir, walExists } from "../../storage/disk/index.ts";
import type { Config } from "../config/index.ts";
import { DamagedError, refuseLostLog } from "../data-dir/index.ts";
import { finishPuttingAside, LOG_FILE, putAside } from "./aside.ts";
import { ClaimFile } from "./claim-file.ts";
import type { DiskPort } from "./ports.ts";
import { readRepairFacts } from "./repair-facts.ts";

/** The data directory that the settings name. Nothing is touched before `prepare`. */
export function diskOf({ dataDir, walDir }: Pick<Config, "dataDir" | "walDir">): DiskPort {
  const dir = dataDirPaths({ dataDir, walDir });
  let isRunning = false;
  const makeDirectories = async (): Promise<void> => {
    await prepareDataDir({ dataDir, walDir, warn: () => {}, isRunning });
    isRunning = true;
  };
  return {
    claims: new ClaimFile(dir.wal),
    async prepare() {
      await makeDirectories();
      if ((await finishPuttingAside(nodeFileIo, dir)) !== undefined) await makeDirectories();
      if (await walExists(nodeFileIo, dir.wal)) return { kind: "member" };
      try {
        await refuseLostLog(dir);
        return { kind: "empty" };
      } catch (error) {
        // A --wal-dir without any trace of a member is more likely mistyped, or not mounted.
        const isRightPlace =
          walDir === "" || (await nodeFileIo.readdir(dir.wal)).some((file) => LOG_FILE.test(file));
        if (error instanceof DamagedError && isRightPlace)
          return { kind: "damaged", damage: error.damage };
        throw error;
      }
    },
    repairFacts: () => readRepairFacts(dir),
    async putAside(label) {
      // This creates `member` if it has vanished, and otherwise writes a probe into it. Either way
      // the folder gets the present time, which `readRepairFacts` takes for that of the repair.
      await makeDirectories();
      return (await finishPuttingAside(nodeFileIo, dir)) ?? putAside(nodeFileIo, dir, label);
    },
  };
}
