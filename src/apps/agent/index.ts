/**
 * `quord agent`: one process on each machine that registers services, answers DNS, renders files
 * and runs the grpc-proxy. docs/reference/agent.md is the manual.
 *
 * `plan.ts` reads the file, through `setting.ts`, into the parts that `part.ts` describes.
 * `agent.ts` runs them, and at a reload replaces those that have changed. They share the one client
 * and the one copy of the directory in `cluster.ts`. `checks/` tries services, and `pages/` is the
 * HTTP port.
 *
 * Each section of the file is one small file in `sections/` and one row in `plan.ts`. It maps keys
 * to the options of the module that does the work.
 */
export { agentCommand } from "./command.ts";
