import { renameSync, rmSync } from "node:fs";
import { must } from "../../../lib/machine.ts";
import { dropDir, freshDir } from "../../../lib/processes.ts";
import { Fixture } from "../fixture.ts";
import type { Part, Results } from "../part.ts";
import type { Build } from "../releases.ts";

export interface Stored extends Omit<Part, "run"> {
  /** Fills the fixture's folder. Programs that still run afterwards are killed, as in a crash. */
  write(fixture: Fixture): Promise<void>;
  /** Records what the folder holds. `writer` is the build that has filled it. */
  read(fixture: Fixture, writer: Build): Promise<void>;
}

/**
 * Makes a part in which the release writes files, and then each build reads its own copy of them at
 * the same path. So even times and ids must be equal.
 */
export function storedPart({ write, read, ...part }: Stored): Part {
  return {
    ...part,
    async run({ before, after }) {
      const [dir, copy] = [freshDir(), freshDir()];
      const use = async (build: Build, work: Stored["read"]): Promise<Results> => {
        await using fixture = new Fixture(build, dir);
        await work(fixture, before);
        return withoutFileSizes(fixture.results);
      };
      await use(before, write);
      // `cp` keeps modes and times, and the holes of the log's preallocated files.
      must(`cp -a --sparse=always ${dir}/. ${copy}`);
      const own = await use(before, read);
      rmSync(dir, { recursive: true });
      renameSync(copy, dir);
      const results = { before: own, after: await use(after, read) };
      dropDir(dir);
      return results;
    },
  };
}

/** A start writes, too, so the size of the file varies by a page with the timing of commits. */
function withoutFileSizes(results: Results): Results {
  return new Map([...results].filter(([name]) => !/usage -w json \.file \.\w*bytes$/.test(name)));
}
