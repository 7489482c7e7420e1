import type { Logger } from "../../common/observe/index.ts";
import { type DataDir, nodeFileIo, prepareDataDir, walExists } from "../../storage/disk/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import { lineOf, reportToJson, waits } from "../../state/member-list/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import { askVersions, type Bootstrap, checkVersions } from "../bootstrap/index.ts";
import { type Config, startError, withCerts } from "../config/index.ts";
import { refuseLostLog, RemovedError } from "../data-dir/index.ts";
import {
  askPeer,
  awaitCluster,
  awaitRelisting,
  ClaimFile,
  ListFile,
  Observer,
  Reconciler,
  withLine,
} from "../members-file/index.ts";
import { loopTime, stopInTime } from "../process/index.ts";
import { tlsOf } from "./auto-tls.ts";
import { Links } from "./links.ts";
import { type Listing, type Running, serve } from "./serve.ts";
import { StandbyPorts } from "./standby-ports.ts";

type Ids = Bootstrap["ids"];
type Ports = Pick<Listing, "clientPorts" | "metricsPorts">;

export interface ListedOptions {
  readonly config: Config;
  readonly logger: Logger;
  readonly onFatal: (error: unknown) => void;
  /** Called with the settings before each start of the member. */
  readonly beforeStart: (config: Config) => void;
  /** Called each time that the member begins to serve clients. */
  readonly onReady: (running: Running) => void;
}

/**
 * A process with a members file. It goes round three states: empty, a member, and removed. Each
 * state opens and closes its own peer ports, and all share the ports for clients and for metrics.
 */
export class ListedServer {
  readonly #options: ListedOptions;
  readonly #stopping = new AbortController();
  #running: Running | undefined;
  /** The stop of the member that ran last. */
  #stopped: Promise<void> = Promise.resolve();

  constructor(options: ListedOptions) {
    this.#options = options;
  }

  /** Resolves after `stop`. Rejects if the process cannot go on, as `serve` does. */
  async run(): Promise<void> {
    const { config, logger, onFatal } = this.#options;
    const file = await ListFile.follow(config.membersFile!.path, logger);
    let url: string | undefined;
    const ownConfig = (): Config => {
      // A member whose line is gone keeps its ports.
      url = lineOf(file.list, config.name)?.url ?? url;
      const own = withCerts(withLine(config, url), ({ message, fields }) =>
        logger.warn(message, fields),
      );
      const autoTls = { ...own.autoTls, peer: false };
      return { ...own, autoTls, peerTls: tlsOf("peer", own, logger) };
    };
    let ask: ReturnType<typeof askPeer>;
    const observer = new Observer({
      name: config.name,
      file,
      ask: (url) => ask(url),
      time: loopTime,
      logger,
    });
    const { signal } = this.#stopping;
    const standby = { situation: () => observer.situation, logger, onError: onFatal, signal };
    const clients = new StandbyPorts("clients", standby);
    const metrics = new StandbyPorts("metrics", standby);
    const openPorts = async (own: Config): Promise<Ports> => {
      await clients.open(own);
      await metrics.open(own);
      return { clientPorts: clients.lent, metricsPorts: metrics.lent };
    };
    let removed: Ids | undefined;
    while (!signal.aborted) {
      const own = ownConfig();
      ask = askPeer(own);
      const dir = await prepareDataDir({ ...own, warn: () => {} });
      const isEmpty = !(await walExists(nodeFileIo, dir.wal));
      if (isEmpty) await refuseLostLog(dir);
      observer.enter(removed !== undefined ? "removed" : isEmpty ? "empty" : "member");
      await openPorts(own);
      const options = { observer, config: own, dir, logger, signal };
      const standBy = (wait: () => Promise<void>) => this.#standBy(own, observer, wait);
      if (own.listenPeerUrls.length === 0) await standBy(() => this.#awaitLine(observer));
      else if (removed !== undefined) {
        const ids = removed;
        await standBy(() => awaitRelisting(ids, options));
        removed = undefined;
      } else {
        if (isEmpty) await standBy(() => awaitCluster(options));
        // The line may have come, or changed, while the process was waiting.
        const now = isEmpty ? ownConfig() : own;
        if (!signal.aborted)
          removed = await this.#beMember(now, dir, observer, await openPorts(now));
      }
    }
  }

  /** Stops the member, if one runs. */
  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#stopMember();
  }

  #stopMember(): Promise<void> {
    this.#stopped = this.#running?.stop() ?? this.#stopped;
    this.#running = undefined;
    return this.#stopped;
  }

  /** Without a line, and without flags for its URLs, the process does not know where to listen. */
  async #awaitLine(observer: Observer): Promise<void> {
    const { name } = observer;
    while (lineOf(observer.list, name) === undefined && !this.#stopping.signal.aborted)
      await observer.pause(waits.notListed(name));
  }

  /** Gives peers only the report of this process until `wait` has ended. */
  async #standBy(config: Config, observer: Observer, wait: () => Promise<void>): Promise<void> {
    const links = new Links(config, this.#options.logger, reportOf(observer));
    await links.listen();
    links.standBy();
    await wait();
    links.close();
  }

  /** Serves the data directory. Resolves with the member's ids when the cluster has removed it. */
  async #beMember(config: Config, dir: DataDir, observer: Observer, ports: Ports): Promise<Ids> {
    const { logger, onFatal, beforeStart, onReady } = this.#options;
    observer.enter("member");
    const claims = new ClaimFile(dir.wal);
    const claim = await claims.read();
    const removal = Promise.withResolvers<Ids>();
    let member!: Member;
    const listing: Listing = {
      ...ports,
      report: reportOf(observer),
      situation: () => observer.situation,
      bootstrap: async () => {
        if (claim?.start === undefined)
          throw startError(`the log in ${dir.wal} has no entries; move the member's data away`);
        await refuseLowHold(claim.start, config);
        return claim.start;
      },
      opened: async (opened) => {
        member = opened;
        refuseOtherCluster(member.ids, config);
        if (claim?.start !== undefined && !claim.isUsed)
          await claims.write({ ...claim, isUsed: true });
      },
    };
    beforeStart(config);
    const running = await serve(config, logger, onFatal, undefined, listing).catch((error) => {
      if (error instanceof RemovedError) return error;
      throw error;
    });
    if (running instanceof RemovedError) return running.ids;
    this.#running = running;
    const onRemoved = (): void => removal.resolve(member.ids);
    void running.removed.then(onRemoved);
    const onServing = (): void => {
      observer.isStarting = false;
      onReady(running);
    };
    running.ready.then(() => member.isStopped || onServing()).catch(removal.reject);
    const lastingWait = config.listenClientUrls.length === 0 ? waits.noClientPort() : undefined;
    if (lastingWait !== undefined) logger.warn(lastingWait.text, { advice: lastingWait.advice });
    const reconciling = new Reconciler({ member, observer, logger, lastingWait, onRemoved }).run();
    reconciling.catch(removal.reject);
    const ids = await removal.promise;
    observer.enter("removed");
    await stopInTime(() => this.#stopMember(), onFatal);
    return ids;
  }
}

function reportOf(observer: Observer): Listing["report"] {
  return () => {
    const { report } = observer;
    return report && reportToJson(report);
  };
}

function refuseOtherCluster({ clusterId }: Ids, { membersFile, dataDir }: Config): void {
  const expected = membersFile?.expectedClusterId ?? clusterId;
  if (expected === clusterId) return;
  throw startError(
    `${dataDir} has data of cluster ${idToHex(clusterId)}, but --expected-cluster-id is ` +
      `${idToHex(expected)}; after a restore, give the flag the new id`,
  );
}

/** A member whose `--max-cluster-version` is too low would join, and then refuse its next start. */
async function refuseLowHold(
  { ids, members, isFounder }: Bootstrap,
  config: Config,
): Promise<void> {
  if (isFounder || config.maxClusterVersion === "") return;
  const others = members.filter(({ id }) => id !== ids.memberId);
  checkVersions(await askVersions(others, config), config);
}
