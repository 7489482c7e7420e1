import { QUORD_VERSION } from "../../../common/command-line/index.ts";
import type { Family, Sample } from "../../../common/observe/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import { damagedFamily } from "../damage.ts";
import { repairsFamily, waitingFamily } from "../members-file.ts";
import type { Sources } from "./metrics.ts";

/** quord's own metrics. */
export function quordFamilies(sources: Sources): Family[] {
  const { member, grpc, loop, memory, audit, situation } = sources;
  return [
    {
      name: "quord_build_info",
      type: "gauge",
      help: "Version of quord and of the Node.js that runs it.",
      samples: () => [[{ version: QUORD_VERSION, node: process.versions.node }, 1]],
    },
    {
      name: "quord_loop_turn_cpu_seconds",
      type: "histogram",
      help: "CPU time of the main thread in one turn of the event loop.",
      samples: () => [[{}, loop.turns]],
    },
    {
      name: "quord_gc_pause_seconds",
      type: "histogram",
      help: "Pauses of the garbage collector.",
      samples: () => [...loop.pauses].map(([kind, pauses]): Sample => [{ kind }, pauses]),
    },
    gauge("quord_disk_stalled", "1 while the disk is stalled.", () =>
      Number(member.disk.isStalled),
    ),
    gauge(
      "quord_disk_oldest_call_seconds",
      "For how long the oldest file call in the data directory has been under way.",
      () => member.disk.oldestCallMs / 1000,
    ),
    {
      name: "quord_disk_stalls_total",
      type: "counter",
      help: "Times that the disk has stalled.",
      samples: () => [[{}, member.disk.stalls]],
    },
    {
      name: "quord_audit_dropped_total",
      type: "counter",
      help: "Audit lines that were dropped because their output was stuck or failed.",
      samples: () => [[{}, audit.dropped]],
    },
    {
      name: "quord_audit_last_drop_timestamp_seconds",
      type: "gauge",
      help: "When an audit line was last dropped; 0 if none was.",
      samples: () => [[{}, (audit.droppedAtMs ?? 0) / 1000]],
    },
    ...backupFamilies(sources),
    comparisonFamily(sources),
    replicaLagFamily(sources),
    waitingFamily(situation),
    repairsFamily(situation),
    damagedFamily(undefined),
    ...certificateFamilies(sources),
    ...spaceFamilies(sources),
    gauge("quord_leases", "Leases that exist.", () => member.state.lessor.size),
    gauge("quord_client_connections", "HTTP/2 connections of clients.", () => grpc.connections),
    gauge("quord_open_calls", "gRPC calls that are open.", () => grpc.openCalls),
    {
      name: "quord_requests_shed_total",
      type: "counter",
      help: "Requests refused because memory was scarce.",
      samples: () => [[{}, memory.shed]],
    },
  ];
}

function gauge(name: string, help: string, value: () => number): Family {
  return { name, type: "gauge", help, samples: () => [[{}, value()]] };
}

function spaceFamilies({ member, config }: Sources): Family[] {
  const { lowSpace } = member.metrics;
  return [
    gauge(
      "quord_auto_compaction_enabled",
      "1 if the member compacts the history while it leads.",
      () => Number(config.autoCompactionRetention > 0),
    ),
    {
      name: "quord_low_space_compactions_total",
      type: "counter",
      help: "Compactions that this member has made as the leader because space was short.",
      samples: () => [[{}, lowSpace.compactions]],
    },
    {
      name: "quord_snapshots_cancelled_total",
      type: "counter",
      help: "Snapshots to clients and members that were cancelled because space was short.",
      samples: () => [[{}, lowSpace.cancelledSnapshots]],
    },
  ];
}

function backupFamilies({ member }: Sources): Family[] {
  const { backups } = member.metrics.storage;
  return [
    {
      name: "quord_last_backup_read_timestamp_seconds",
      type: "gauge",
      help: "Unix time at which a backup last read from this member; 0 if none has since its start.",
      samples: () =>
        Object.entries(backups.readAtMs).map(([kind, ms]): Sample => [{ kind }, ms / 1000]),
    },
    {
      name: "quord_continuous_backups",
      type: "gauge",
      help: "Continuous backups that read from this member now; absent until the first has come.",
      samples: () => (backups.streams === undefined ? [] : [[{}, backups.streams]]),
    },
  ];
}

function comparisonFamily({ member }: Sources): Family {
  return {
    name: "quord_state_comparison",
    type: "gauge",
    help: "1 for the result of the last comparison of this member's state with the voters'.",
    samples: () => {
      const result = member.comparison;
      return result === undefined ? [] : [[{ result }, 1]];
    },
  };
}

function replicaLagFamily({ member }: Sources): Family {
  return {
    name: "quord_replica_lag_seconds",
    type: "gauge",
    help: "On the leader, the time since a replica was last known to have every write.",
    samples: () =>
      member.state.members.list().flatMap(({ id, name }): Sample[] => {
        const lag = member.lagOf(id);
        return lag === undefined ? [] : [[{ replica: name || idToHex(id) }, lag.ms / 1000]];
      }),
  };
}

function certificateFamilies({ identities = [] }: Sources): Family[] {
  // The ports may share a file. The narrowest time comes last, so the map keeps it.
  const samples = (edge: "notBeforeMs" | "notAfterMs", order: 1 | -1) => (): Sample[] => {
    const all = identities
      .flatMap((one) => one.validities())
      .sort(([, a], [, b]) => order * (a[edge] - b[edge]));
    return [...new Map(all)].map(([file, validity]) => [{ file }, validity[edge] / 1000]);
  };
  return [
    {
      name: "quord_certificate_expiry_timestamp_seconds",
      type: "gauge",
      help: "Unix time at which the certificates that the member has read from a file expire.",
      samples: samples("notAfterMs", -1),
    },
    {
      name: "quord_certificate_start_timestamp_seconds",
      type: "gauge",
      help: "Unix time from which the certificates that the member has read from a file are valid.",
      samples: samples("notBeforeMs", 1),
    },
  ];
}
