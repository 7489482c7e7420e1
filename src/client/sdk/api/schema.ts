/** A schema of any library that implements Standard Schema v1, such as Zod, Valibot or ArkType. */
export interface Schema<Output = unknown, Input = unknown> {
  readonly "~standard": {
    readonly validate: (value: unknown) => Verdict | Promise<Verdict>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Verdict = { readonly value?: unknown; readonly issues?: readonly Issue[] | undefined };

/** One reason why a value does not fit its schema. */
export interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}
