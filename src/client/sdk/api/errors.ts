import { shareClasses } from "../library.ts";
import type { Issue } from "./schema.ts";

/** The base of all errors of the client. A member's error has etcd's message. */
export class QuordError extends Error {
  override readonly name: string = "QuordError";
  /** The gRPC status code, as etcd sends it: 14 is Unavailable. */
  readonly code: number;

  constructor(message: string, code: number) {
    super(message);
    this.code = code;
  }
}

/** The member, or the connection to it, has failed. */
export class UnavailableError extends QuordError {
  override readonly name: string = "UnavailableError";
  /** True for a write that may have taken effect, or may still. The client has not repeated it. */
  readonly mayHaveApplied: boolean;

  constructor(message: string, code: number, mayHaveApplied: boolean) {
    super(message, code);
    this.mayHaveApplied = mayHaveApplied;
  }
}

/** The call has not finished within its `timeoutMs`. */
export class TimeoutError extends UnavailableError {
  override readonly name = "TimeoutError";
}

/** A call needs a revision that a compaction has removed, or a time before the oldest one. */
export class CompactedError extends QuordError {
  override readonly name = "CompactedError";
  /** The oldest revision that is left. It is undefined unless the error comes from a watch. */
  readonly compactRevision: number | undefined;

  constructor(message: string, code: number, compactRevision?: number) {
    super(message, code);
    this.compactRevision = compactRevision;
  }
}

/** A call needs times or authors that the server lacks. etcd has none; revisions still work. */
export class TimeUnknownError extends QuordError {
  override readonly name = "TimeUnknownError";
}

/**
 * A rollback was refused, and changed nothing, because keys had changed since its preview or plan.
 */
export class ConflictError extends QuordError {
  override readonly name = "ConflictError";
}

/** The user, the password or the token is missing or wrong. */
export class AuthError extends QuordError {
  override readonly name = "AuthError";
}

/** The roles of the user do not permit the call. */
export class PermissionDeniedError extends QuordError {
  override readonly name = "PermissionDeniedError";
}

/** The request is wrong in itself: an empty key, a key written twice, a value that is too large. */
export class InvalidArgumentError extends QuordError {
  override readonly name = "InvalidArgumentError";
}

/** The database is full, the member is overloaded, or a message exceeds the limit of gRPC. */
export class ResourceExhaustedError extends QuordError {
  override readonly name = "ResourceExhaustedError";
}

/** A policy has refused a write, and nothing was changed. The client does not repeat the write. */
export class PolicyError extends QuordError {
  override readonly name = "PolicyError";
  /** The name of the policy. */
  readonly policy: string;
  /** The field of the policy that the write breaks. */
  readonly rule: "maxBytes" | "maxKeys" | "maxDelete" | "parse" | "schema";

  constructor(message: string, code: number, broken: Pick<PolicyError, "policy" | "rule">) {
    super(message, code);
    this.policy = broken.policy;
    this.rule = broken.rule;
  }
}

/** The lease was revoked, has expired, or could not be renewed within its TTL. */
export class LeaseLostError extends QuordError {
  override readonly name = "LeaseLostError";
}

/** The key of a lock or a leadership, or its lease, is gone. */
export class LockLostError extends QuordError {
  override readonly name = "LockLostError";
}

/** This program has ended the client, the lease or the lock. A write under way may still apply. */
export class ClosedError extends QuordError {
  override readonly name = "ClosedError";
}

/** A value is not JSON, or does not fit its schema. */
export class ValidationError extends QuordError {
  override readonly name = "ValidationError";
  /** The findings of the schema. The message lists them, too. */
  readonly issues: readonly Issue[];

  constructor(message: string, code: number, issues: readonly Issue[]) {
    super(message, code);
    this.issues = issues;
  }
}

shareClasses({
  AuthError,
  ClosedError,
  CompactedError,
  ConflictError,
  InvalidArgumentError,
  LeaseLostError,
  LockLostError,
  PermissionDeniedError,
  PolicyError,
  QuordError,
  ResourceExhaustedError,
  TimeUnknownError,
  TimeoutError,
  UnavailableError,
  ValidationError,
});
