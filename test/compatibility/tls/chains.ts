/**
 * Verdicts of `src/wire/x509` beside those of Go's `crypto/x509`, on each chain as a server's and as a
 * client's. A chain that only one side accepts is a failure. Other texts of a refusal are counted,
 * and `--texts N` prints the first N.
 *
 *   npm run suite -- chains [--seed N] [--count N] [--texts N]
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { getCACertificates } from "node:tls";
import { parseArgs } from "node:util";
import {
  chainProblem,
  parseCertificate,
  pemBlocks,
  Pool,
  type Purpose,
} from "../../../src/wire/x509/index.ts";
import { needPeer } from "../../lib/binaries.ts";
import { ChainMaker, type Question } from "./chain-maker.ts";

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "2500" },
    texts: { type: "string", default: "0" },
  },
});
const program = needPeer("x509-chains");
const goRoot = spawnSync("go", ["env", "GOROOT"], { encoding: "utf8" }).stdout?.trim() ?? "";
const testdata = join(goRoot, "src/crypto/x509/testdata");
/** A time at which the chains of other people are valid. */
const nowMs = Date.UTC(2025, 0);

function generated(): Question[] {
  const maker = new ChainMaker(Number(values.seed));
  return Array.from({ length: Number(values.count) }, () => maker.next());
}

function nistPkits(): Question[] {
  const read = (...path: string[]): Buffer => readFileSync(join(testdata, "nist-pkits", ...path));
  const vectors: { Name: string; CertPath: string[] }[] = JSON.parse(String(read("vectors.json")));
  return vectors.map(({ Name, CertPath }) => {
    const [root, ...rest] = CertPath.map((file) => read("certs", file));
    return { title: Name, sent: rest.toReversed(), roots: [root!], nowMs };
  });
}

function goPolicies(): Question[] {
  const files = (kind: string): string[] => globSync(`policy_${kind}*.pem`, { cwd: testdata });
  const read = (file: string): Buffer =>
    pemBlocks(readFileSync(join(testdata, file), "utf8"))[0]!.der;
  const roots = [read("policy_root.pem")];
  return files("leaf").flatMap((leaf) =>
    files("intermediate").map((middle) => ({
      title: `${leaf} ${middle}`,
      sent: [read(leaf), read(middle)],
      roots,
      nowMs,
    })),
  );
}

function publicRoots(): Question[] {
  const texts = new Set([...getCACertificates("system"), ...getCACertificates("bundled")]);
  return [...texts]
    .flatMap(pemBlocks)
    .map(({ der }) => ({ title: "root", sent: [der], roots: [der], nowMs }));
}

function askQuord({ sent, roots, ...rest }: Question & Purpose): string {
  try {
    return (
      chainProblem(sent.map(parseCertificate), {
        ...rest,
        roots: new Pool(roots.map(parseCertificate)),
      }) ?? ""
    );
  } catch (error) {
    const { message } = error as Error;
    if (message.startsWith("x509: ")) return message;
    throw error;
  }
}

function toJson(question: Question): string {
  const [sent, roots] = [question.sent, question.roots].map((ders) =>
    ders.map((der) => der.toString("base64")),
  );
  return JSON.stringify({ ...question, sent, roots });
}

function compare(source: string, chains: readonly Question[]): void {
  const questions = (["server", "client"] as const).flatMap((usage) =>
    Array.from(chains, (chain) => ({ ...chain, usage })),
  );
  const input = `[${questions.map(toJson).join()}]`;
  const answers: string[] = JSON.parse(
    String(execFileSync(program, { input, maxBuffer: Infinity })),
  );
  const counts = { accepted: 0, refused: 0, reworded: 0, different: 0 };
  for (const [i, question] of questions.entries()) {
    const [go, quord] = [answers[i], askQuord(question)];
    const line = `${question.title}: Go: ${go || "accepted"} | quord: ${quord || "accepted"}`;
    if ((go === "") !== (quord === "")) {
      counts.different++;
      process.exitCode = 1;
      console.log(`DIFFERENT ${line}\n${toJson(question)}`);
      continue;
    }
    counts[go === "" ? "accepted" : "refused"]++;
    if (go !== quord && counts.reworded++ < Number(values.texts)) console.log(line);
  }
  console.log(
    `${source}: ${chains.length} chains; both accept ${counts.accepted} times, and refuse ` +
      `${counts.refused} times (${counts.reworded} in other words); ${counts.different} differ`,
  );
}

compare(`seed ${values.seed}`, generated());
compare("roots of the system and of Node", publicRoots());
if (existsSync(join(testdata, "nist-pkits"))) {
  compare("NIST PKITS", nistPkits());
  compare("Go's policies", goPolicies());
} else console.log("skipped NIST PKITS and Go's policies: Go's sources not found");
