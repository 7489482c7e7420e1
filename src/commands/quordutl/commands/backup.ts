import { get } from "../backup/get.ts";
import { history } from "../backup/history.ts";
import { list } from "../backup/list.ts";
import { restore } from "../backup/restore.ts";
import { seed } from "../backup/seed.ts";
import { verify } from "../backup/verify.ts";
import { define } from "../define.ts";

export const backup = define({
  use: "backup <subcommand>",
  long: `
A destination is a folder, or s3://bucket/prefix.`,
  commands: [list, verify, restore, seed, get, history],
});
