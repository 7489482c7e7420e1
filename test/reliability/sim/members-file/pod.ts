/** The machines of a run, and the names by which they find each other. */
import type { Damage } from "../../../../src/server/data-dir/index.ts";
import type { StoredClaim } from "../../../../src/server/members-file/claim-file.ts";
import type { Line, MemberList, Witness } from "../../../../src/state/member-list/index.ts";
import type { World } from "../backup/world.ts";
import type { Judge } from "./judge.ts";
import { Process } from "./process.ts";
import type { Log } from "./log.ts";
import type { Server } from "./server.ts";

export interface Site {
  readonly world: World;
  readonly judge: Judge;
  pods: Pod[];
  /** The list that the operator wants. It reaches each pod at another time. */
  list: MemberList;
  /** The flags of processes that start from now on. */
  witness: Witness;
  /** Set while a process may crash before, while or after it stores something. */
  crashesAtWrites: boolean;
  /** Set while a URL that two pods have leads to either at random, and not to the newer one. */
  namesFlap: boolean;
  /** The pod that may read half-written files. Only for a can such a file have just its line. */
  readonly earlyReader: "a" | "b";
}

/** A machine with its disk, on which one process after the other runs. */
export class Pod {
  readonly site: Site;
  readonly name: string;
  /** Where its process listens. It changes only while no process runs. */
  url: string;
  disk: { claim?: StoredClaim; log?: Log; damage?: Damage } = {};
  /** When it last put damaged data aside, by its own clock, until a person deletes that data. */
  repairedAtMs: number | undefined;
  /** How far its clock is ahead. */
  clockMs = 0;
  isDiskFull = false;
  /** Whether it has the flags for a peer certificate, and so can dial with TLS. */
  hasCertificate = false;
  /** The last valid content of its members file. */
  list: MemberList;
  /** Whether its next process gets `--members-file`. */
  getsFile = true;
  /** Whether its next process gets `--force-new-cluster`. */
  isForced = false;
  /** Pods reach each other if they are on the same side of a partition. */
  side = 0;
  /** A question of its process takes up to this time. */
  askMsMax = 20;
  /** The URLs that lead from here to another pod than the newest one with that URL, or nowhere. */
  readonly staleNames = new Map<string, Pod | undefined>();
  /** Set while the operator keeps it stopped. */
  isHeld = false;
  process: Process | undefined;
  server: Server | undefined;
  /** What its process has decided last, for the log of a run. */
  lastNote = "";

  constructor(site: Site, { name, url }: Line) {
    [this.site, this.name, this.url, this.list] = [site, name, url, site.list];
  }

  get isRunning(): boolean {
    return this.process !== undefined;
  }

  /** Starts a process after `ms`, unless one runs by then, or the pod is held or gone. */
  startIn(ms: number): void {
    const { world } = this.site;
    world.after(ms, () => {
      if (this.isRunning || this.isHeld || !this.site.pods.includes(this)) return undefined;
      this.note("starts");
      this.process = new Process(this);
      return this.process.start();
    });
  }

  kill(end: Server["end"] = "closed"): void {
    if (this.isRunning) this.note(`is killed (${end})`);
    this.process = undefined;
    this.endMember(end);
  }

  endMember(end: Server["end"]): void {
    if (this.server !== undefined) this.server.end = end;
    this.server = undefined;
  }

  /** The running pod that this one reaches under a URL. */
  dial(url: string): Pod | undefined {
    const { world, pods, namesFlap } = this.site;
    if (url.startsWith("https:") && !this.hasCertificate) return undefined;
    const owners = pods.filter((pod) => pod.url === url.replace(":02380", ":2380"));
    const owner = namesFlap ? world.pick(owners) : owners.at(-1);
    const found = this.staleNames.has(url) ? this.staleNames.get(url) : owner;
    return found?.isRunning && found.side === this.side ? found : undefined;
  }

  /** Adds a line to the log of the run, unless it repeats this pod's last one. */
  note(text: string): void {
    if (text === this.lastNote) return;
    this.lastNote = text;
    const isTwin = this.site.pods.find(({ name }) => name === this.name) !== this;
    this.site.world.note(`${this.name}${isTwin ? "'" : ""} ${text}`);
  }
}
