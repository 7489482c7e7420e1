import type { Habits } from "../../../common/command-line/index.ts";

const LIST = "$ quordctl tree";
const PUT = "$ quordctl put KEY VALUE";
const GET = "$ quordctl get KEY";
const DEL = "$ quordctl del KEY";

export const ROLLBACK: readonly string[] = [
  "Find the revision that has the value you want, and go back to it (a folder needs --prefix):",
  "$ quordctl history {KEY}",
  "$ quordctl rollback {KEY} --to REVISION",
];

/** The commands and flags of etcd 2, ZooKeeper, Consul, Redis and the shell. */
export const HABITS: Habits = [
  [
    /^(ls2?|list|keys|dir|scan|find|get --all|get --tree)$/,
    "To list all keys, or those of a folder:",
    LIST,
    "$ quordctl tree FOLDER/",
  ],
  [
    /^(set|mk|create|add|update|write|edit)$/,
    "To create or change a key:",
    "$ quordctl put {KEY} {VALUE}",
  ],
  [/^(cat|read|show|stat|exists)$/, "To read a key:", "$ quordctl get {KEY} --human"],
  [
    /^(rm|rmr|rmdir|remove|delete|deleteall|unset)$/,
    "To delete a key, or a folder with all its keys:",
    "$ quordctl del {KEY}",
    "$ quordctl del FOLDER/ --prefix",
  ],
  [
    /^(mkdir|setdir|updatedir|cd)$/,
    "Folders need not be made: a folder is only the beginning of a key's name.",
    "$ quordctl put FOLDER/KEY VALUE",
  ],
  [/^kv$/, 'Leave "kv" out:', PUT, GET, DEL, LIST],
  [/^(mv|cp|rename|copy)$/, "Read the key, and store its value under the new name:", GET, PUT],
  [
    /^(status|health|cluster-health|cluster|info|ping)$/,
    "To check the cluster:",
    "$ quordctl doctor",
  ],
  [/^(members|nodes|peers)$/, "To list the servers:", "$ quordctl member list"],
  [/^leader$/, "To see the leader:", "$ quordctl endpoint status --cluster -w table"],
  [/^(start|serve|server)$/, "The server is another program:", "$ quord"],
  [/^(log|logs)$/, "To list the changes of keys:", "$ quordctl history"],
  [/^(undo|revert)$/, ...ROLLBACK],
  [
    /^(ttl|expire|setex|put --(ex|expir[\w-]*))$/,
    "To let a key expire after 60 seconds:",
    `${PUT} --ttl 60`,
  ],
  [/^(ui|web)$/, "To see the keys in a browser:", "$ quordctl console"],
  [/^catalog$/, "To list the services:", "$ quordctl service list"],
  [
    /^(backup|save|dump)$/,
    "To save one backup, to back up continuously, or to read such backups:",
    "$ quordctl snapshot save backup.db",
    "$ quord backup --help",
    "$ quordutl backup --help",
  ],
  [
    /^restore$/,
    "To make a new data directory from a backup:",
    "$ quordutl snapshot restore FILE --data-dir NEW-FOLDER",
  ],
  [
    /(^| )(login|-u|--username)$/,
    "Add --user NAME to each command. It then asks for the password.",
  ],
  [
    /^(del|rollback) (-[rRp]|-rf|--?recurs(e|ive)|--dir|--all)$/,
    "Write --prefix, and end the folder with a slash: without it, shop also means shopping.",
  ],
  // The nearest flag would be `--from-key`, which takes all later keys along.
  [
    /^(del|rollback) --from(-rev)?$/,
    "Keys are arguments. For a revision, write --to with rollback.",
  ],
  [
    /^(get|watch|history|diff) (-[rRp]|-rf|--?recurs(e|ive)|--dir|--all)$/,
    "Write --prefix for all keys that begin with the given name.",
  ],
  [/^(export|usage|tree) --prefix$/, "Leave it out: this command always takes the whole folder."],
  [/^lease grant --ttl$/, "The seconds are its argument:", "$ quordctl lease grant 60"],
  [/^put (-f|--file)$/, "To store a file:", "$ quordctl put KEY < FILE"],
  [/^put --value$/, "The key and the value are arguments:", PUT],
  [
    /(^| )--?(host|port|server|url|addr|address|http-addr|peers|e)$/,
    "Name the server with --endpoints HOST:PORT.",
  ],
  [/^export (-o|--out|--output|--file)$/, "To write a file:", "$ quordctl export FOLDER/ > FILE"],
  [/^export --(json|yaml|env)$/, "Write --format json, --format yaml or --format env."],
  [/ (-o|--output|--format|--json)$/, "Write -w json for JSON."],
  [/ --revision$/, "Write --rev with get, watch and export, and --to with rollback."],
  [/^-[vV]$/, "To see the version:", "$ quordctl --version"],
];
