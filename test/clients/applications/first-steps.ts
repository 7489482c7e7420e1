/**
 * Runs each example against the README's server, without TLS and without a variable, and then
 * makes the changes that a new user makes first. Each example has a network of its own, so the
 * usual ports are free, and a program that listens on all addresses is still out of reach.
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { hasNamespaces, quoted, runBlocks } from "../../packaging/package/readme.ts";
import { JAVA_OPTIONS, runLong } from "./java.ts";

interface Example {
  /** Builds the copy in `folder`, since the network of the test reaches no registry. */
  readonly prepare?: (folder: string) => Promise<unknown>;
  readonly command: string;
  /** The variables for all addresses and any port, in the framework's own way. */
  readonly anywhere?: string;
  /** More steps for the instance that has no variables. */
  readonly more?: string;
}

const go: Example = {
  prepare: (folder) => runLong("go", ["build", "-C", folder, "-o", "greeter"]),
  command: "./greeter",
};

/** Takes Spring's thread for jobs, and all threads of Java's common pool, for ever. */
const JOB = `package example;

@org.springframework.stereotype.Component
class Job {
  @org.springframework.scheduling.annotation.Scheduled(initialDelay = 0)
  void run() {
    System.out.println("the job has begun");
    java.util.stream.IntStream.range(0, 64).parallel().forEach(i -> {
      while (true) java.util.concurrent.locks.LockSupport.park();
    });
  }
}`;

const EXAMPLES: Readonly<Record<string, Example>> = {
  "spring-boot": {
    prepare: (folder) => {
      writeFileSync(join(folder, "src/main/java/example/Job.java"), JOB);
      return runLong("mvn", ["--quiet", `--file=${folder}`, "package"]);
    },
    command: `java ${JAVA_OPTIONS.join(" ")} -Djava.util.concurrent.ForkJoinPool.common.parallelism=2 -jar target/greeter-1.0.0.jar`,
    anywhere: "SERVER_ADDRESS=0.0.0.0 SERVER_PORT=0",
    // The examples' TTL is 10 s.
    more: 'expect "the job has begun"; sleep 13; quordctl service show greeter',
  },
  go,
  "go-zero": go,
  python: { command: "python3 greeter.py" },
};

/** `registers` takes a pattern, which the registered address must match. That address must answer. */
const STEPS = `
  trap 'echo "failed: $BASH_COMMAND"' ERR; set -E
  export PATH=${quoted(join(ROOT, "bin"))}:$PATH
  start() { mark; env "$@" $command & app=$!; }
  stop() { kill -9 $app; wait $app || true; quordctl del --prefix services/; }
  export ETCDCTL_DIAL_TIMEOUT=1m ETCDCTL_COMMAND_TIMEOUT=1m
  registers() {
    until address=$(quordctl service show greeter 2> /dev/null); do kill -0 $app; sleep 1; done
    [[ $address = $1"  passing" ]]
    curl -fsS "\${address%% *}" | grep hello
  }
  quord --log-level error &
  quordctl put greeter/default/greeting hello

  start
  registers 127.0.0.1:8080
  eval "$more"
  stop

  start $anywhere
  registers '127.0.0.1:[1-9]*'
  stop

  # The member has this port. A registration would raise the revision, also if it were withdrawn.
  revision() { quordctl get any -w fields | grep '"Revision"'; }
  before=$(revision)
  start GREETER_PORT=2379
  wait $app || true
  test "$(revision)" = "$before"`;

/** A part of the suite for each example. */
export const FIRST_STEPS: Readonly<Record<string, () => Promise<void>>> = Object.fromEntries(
  Object.entries(EXAMPLES).map(([name, one]) => [`first-steps-${name}`, () => check(name, one)]),
);

async function check(name: string, example: Example): Promise<void> {
  const missing = ["mvn", "go", "python3"].filter((name) => findProgram(name) === undefined);
  if (!(await hasNamespaces())) missing.push("ip and namespaces");
  if (missing.length > 0) return console.log(`skipped: the examples need ${missing.join(", ")}`);
  const { prepare, command, anywhere = "GREETER_HOST=0.0.0.0 GREETER_PORT=0", more = "" } = example;
  const folder = freshDir();
  cpSync(join(ROOT, "examples", name), folder, { recursive: true });
  await prepare?.(folder);
  const code = `command=${quoted(command)} anywhere=${quoted(anywhere)} more=${quoted(more)}${STEPS}`;
  await runBlocks(folder, [{ language: "sh", code }]);
}
