import {
  dataDirPaths,
  nodeFileIo,
  prepareDataDir,
  renameFile,
  walExists,
} from "../../storage/disk/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import type { Config } from "../config/index.ts";
import { refuseLostLog } from "../data-dir/index.ts";
import { ClaimFile } from "./claim-file.ts";
import type { DiskPort } from "./ports.ts";

/** The data directory that the settings name. Nothing is touched before `prepare`. */
export function diskOf({ dataDir, walDir }: Config): DiskPort {
  const dir = dataDirPaths({ dataDir, walDir });
  return {
    claims: new ClaimFile(dir.wal),
    isLogSeparate: walDir !== "",
    async prepare() {
      await prepareDataDir({ dataDir, walDir, warn: () => {} });
      const isEmpty = !(await walExists(nodeFileIo, dir.wal));
      if (isEmpty) await refuseLostLog(dir);
      return { isEmpty };
    },
    async putAside(memberId) {
      const to = `member.removed-${idToHex(memberId)}`;
      await renameFile(nodeFileIo, { directory: dir.path, from: "member", to });
      return `${dir.path}/${to}`;
    },
  };
}
