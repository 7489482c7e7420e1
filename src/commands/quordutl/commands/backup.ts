import { get } from "../backup/get.ts";
import { list } from "../backup/list.ts";
import { restore } from "../backup/restore.ts";
import { verify } from "../backup/verify.ts";
import { define } from "../define.ts";

export const backup = define({
  use: "backup <subcommand>",
  commands: [list, verify, restore, get],
});
