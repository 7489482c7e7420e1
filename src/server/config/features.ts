import { GoTextError, parseBool } from "../../common/command-line/index.ts";

type Stage = "ALPHA" | "BETA";

interface Gate {
  readonly isDefault: boolean;
  readonly stage: Stage;
}

const alpha: Gate = { isDefault: false, stage: "ALPHA" };
const beta: Gate = { isDefault: true, stage: "BETA" };

/** The feature gates of etcd 3.7. */
export const GATES = {
  CompactHashCheck: alpha,
  FastLeaseKeepAlive: beta,
  InitialCorruptCheck: alpha,
  LeaseCheckpoint: alpha,
  LeaseCheckpointPersist: alpha,
  PriorityRequest: alpha,
  SetMemberLocalAddr: alpha,
  StopGRPCServiceOnDefrag: alpha,
  TxnModeWriteWithSharedBuffer: beta,
} as const satisfies Record<string, Gate>;

export type GateName = keyof typeof GATES;

/** Each of these sets all gates of its stage that are not set by their own name. */
const WHOLE_STAGES: Readonly<Record<string, Stage>> = { AllAlpha: "ALPHA", AllBeta: "BETA" };

/** Whether each feature gate is enabled. */
export type Features = ReadonlyMap<GateName | "AllAlpha" | "AllBeta", boolean>;

/** What is wrong with a list of `Gate=true` pairs, in etcd's words; undefined when it is valid. */
export function gatesProblem(text: string): string | undefined {
  try {
    parsePairs(text);
    return undefined;
  } catch (error) {
    if (error instanceof GoTextError) return error.message;
    throw error;
  }
}

/** The state of every gate: its default, or the value in `--feature-gates`. Throws GoTextError. */
export function parseFeatures(text: string): Features {
  const given = givenGates(text);
  const features = new Map<string, boolean>();
  for (const whole of Object.keys(WHOLE_STAGES)) features.set(whole, given.get(whole) ?? false);
  for (const [name, { isDefault }] of Object.entries<Gate>(GATES)) {
    features.set(name, given.get(name) ?? isDefault);
  }
  return features as Map<GateName, boolean>;
}

/** The gates that `--feature-gates` sets, by name or by stage. Throws GoTextError. */
export function givenGates(text: string): ReadonlyMap<string, boolean> {
  const given = new Map(parsePairs(text));
  for (const [name, { stage }] of Object.entries<Gate>(GATES)) {
    const isOpen = given.get(name) ?? given.get(stage === "ALPHA" ? "AllAlpha" : "AllBeta");
    if (isOpen !== undefined) given.set(name, isOpen);
  }
  return given;
}

/** The gates and stages that `--feature-gates` names. Throws GoTextError. */
export function parsePairs(text: string): ReadonlyMap<string, boolean> {
  const pairs = new Map<string, boolean>();
  for (const part of text.split(",")) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = (equals < 0 ? part : part.slice(0, equals)).trim();
    if (equals < 0) throw new GoTextError(`missing bool value for ${name}`);
    pairs.set(name, gateValue(name, part.slice(equals + 1).trim()));
  }
  for (const name of pairs.keys()) {
    if (Object.hasOwn(GATES, name) || Object.hasOwn(WHOLE_STAGES, name)) continue;
    throw new GoTextError(`unrecognized feature gate: ${name}`);
  }
  return pairs;
}

function gateValue(name: string, text: string): boolean {
  try {
    return parseBool(text);
  } catch (error) {
    const { message } = error as Error;
    throw new GoTextError(`invalid value of ${name}=${text}, err: ${message}`);
  }
}
