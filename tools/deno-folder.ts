/** `node tools/deno-folder.ts`: installs Deno if it is missing, and prints its folder. */
import { dirname } from "node:path";
import { runtimeProgram } from "../test/lib/clients/runtimes.ts";

console.log(dirname(runtimeProgram("deno")));
