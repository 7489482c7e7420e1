import { dirname } from "node:path";
import { serverProgram } from "../lib/binaries.ts";
import { testSandboxes } from "./shipped/sandboxes.ts";

testSandboxes(dirname(serverProgram("quord")));
