/** What quordutl tells a person in place of etcdutl's errors and log lines. */
import { type Advice, type Habits, shellWord } from "../../common/command-line/index.ts";

export const HABITS: Habits = [
  [
    /^(snapshot |backup )?(save|create)$/,
    "A backup is taken from a running server:",
    "$ quordctl snapshot save backup.db",
  ],
  [
    /^restore$/,
    "Did you mean:",
    "$ quordutl snapshot restore FILE --data-dir NEW-FOLDER",
    "$ quordutl backup restore DESTINATION --data-dir NEW-FOLDER",
  ],
  [
    /^status$/,
    "To check a backup, or a running cluster:",
    "$ quordutl snapshot status FILE",
    "$ quordctl doctor",
  ],
  [/^verify --data-dir$/, "The directory is its argument:", "$ quordutl verify DATA-DIR"],
  [/^takeover --data-dir$/, "The directory is its argument:", "$ quordutl takeover DATA-DIR"],
  [/(^| )--endpoints?$/, "quordutl works on files. Use quordctl for a running server."],
];

const WHILE_RUNNING =
  "Stop that server first. For one that runs, use quordctl: " +
  '"quordctl defrag", "quordctl endpoint hashkv", "quordctl doctor" or "quordctl snapshot save".';
const SNAPSHOT = 'The command takes the file that "quordctl snapshot save FILE" writes.';

const ERRORS: readonly (readonly [RegExp, Advice])[] = [
  [/another process is using it/, ["A running server is using these files.", WHILE_RUNNING]],
  [
    /^data-dir .* not empty|^wal-dir .* exists/,
    [
      "The target directory is in use, and a restore never overwrites data.",
      "Name a new one with --data-dir NEW-FOLDER (and --wal-dir, if you use it). Or stop its server, and move the old directory aside.",
    ],
  ],
  [
    /member\/snap\/db: no|is not a data directory/,
    [
      "This is not a data directory.",
      'Name the folder that the server has as --data-dir, such as default.etcd. It holds the folder "member". For a backup file, use "quordutl snapshot status FILE".',
    ],
  ],
  [
    /^read .*: is a directory/,
    [
      "This is a folder, and not a snapshot file.",
      SNAPSHOT,
      'For a data directory, use "quordutl verify". For the folder of "quord backup":',
      "$ quordutl backup get FOLDER KEY",
      "$ quordutl backup restore FOLDER --data-dir NEW-FOLDER",
    ],
  ],
  [
    /^snapshot missing hash/,
    [
      "This file is not a whole snapshot: it does not end with a checksum.",
      SNAPSHOT,
      "If it is member/snap/db from a data directory, add --skip-hash-check. If its log is not in member/wal, also add --replay-wal WAL-DIR.",
    ],
  ],
  [
    /^expected sha256|^snapshot is not whole/,
    [
      "This snapshot has changed since it was saved. Copy it again, or use another one.",
      'If you have no other, "quordutl snapshot restore --skip-hash-check --accept-damage" accepts it as it is.',
    ],
  ],
  [/^invalid database/, ["This file is not a snapshot, or it is damaged.", SNAPSHOT]],
  [
    / has no backups$/,
    [
      "No backup is stored there.",
      'Name the destination of "quord backup". For a single file, use "quordutl snapshot".',
    ],
  ],
];

/** The advice for an error, if there is any. It ends with the error itself, which has the path. */
export function fileAdvice(message: string): Advice | undefined {
  const file = /^cannot list [^:]*: open (.*): not a directory$/.exec(message)?.[1];
  const advice = file
    ? snapshotAdvice(file)
    : ERRORS.find(([pattern]) => pattern.test(message))?.[1];
  return advice && [...advice, `Details: ${message}`];
}

function snapshotAdvice(file: string): Advice {
  const [client, peer] = ["http://127.0.0.1:32379", "http://127.0.0.1:32380"];
  return [
    'This is a file, and the command takes the folder of "quord backup".',
    "If it is a snapshot, restore it into a new folder, and serve that on a spare port:",
    `$ quordutl snapshot restore ${shellWord(file)} --data-dir restored.etcd`,
    `$ quord --data-dir restored.etcd --listen-peer-urls ${peer} --listen-client-urls ${client} --advertise-client-urls ${client}`,
    "Then read its keys in another terminal:",
    `$ quordctl --endpoints ${client} get KEY`,
  ];
}

/** A line of etcdutl's log as a sentence; undefined for a step that a person need not know. */
export function logAdvice(
  msg: string,
  fields: Readonly<Record<string, unknown>> = {},
): Advice | undefined {
  const { path, "data-dir": dataDir, "current-db-size": size } = fields;
  switch (msg) {
    case "waiting for the lock on the db file":
      return [`Waiting for ${path}, which a running server is using.`, WHILE_RUNNING];
    case "restoring snapshot":
      return [`Restoring ${path} into ${dataDir}.`];
    case "Trimming membership information from the backend...":
    case "added member":
    case "bumping latest revision":
      return undefined;
    case "marking revision compacted":
      return [`The cluster begins at revision ${fields["revision"]}; all before it is compacted.`];
    case "restored snapshot":
      return [`Restored. Start the server with --data-dir=${shellWord(String(dataDir))}`];
    case "defragmenting":
      return [`Defragmenting ${path}, which has ${size}.`];
    case "finished defragmenting directory":
      return [`Done. The file has ${size} now.`];
    default:
      return [msg, ...Object.entries(fields).map(([name, value]) => `${name}: ${value}`)];
  }
}
