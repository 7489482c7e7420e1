/** A demand for bytes of a `ByteSemaphore`. */
export interface Claim {
  readonly bytes: number;
  /** Called when a claim that had to wait has got its bytes. It may release claims. */
  granted(): void;
}

/** Grants bytes in the order of the claims. A claim above the capacity is granted when it is alone. */
export class ByteSemaphore {
  readonly #capacityBytes: () => number;
  readonly #waiting = new Set<Claim>();
  readonly #holders = new Set<Claim>();
  heldBytes = 0;

  /** Call `grantWaiting` to make use of a capacity that has grown. */
  constructor(capacityBytes: () => number) {
    this.#capacityBytes = capacityBytes;
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns true if the claim has its bytes now. Otherwise it waits. */
  acquire(claim: Claim): boolean {
    if (!this.hasWaiting && this.#take(claim)) return true;
    this.#waiting.add(claim);
    return false;
  }

  /** Gives a claim's bytes back, or ends its wait. Any other claim is ignored. */
  release(claim: Claim): void {
    if (this.#holders.delete(claim)) this.heldBytes -= claim.bytes;
    else this.#waiting.delete(claim);
    this.grantWaiting();
  }

  grantWaiting(): void {
    for (const claim of this.#waiting) {
      if (!this.#take(claim)) return;
      this.#waiting.delete(claim);
      claim.granted();
    }
  }

  #take(claim: Claim): boolean {
    if (this.heldBytes > 0 && this.heldBytes + claim.bytes > this.#capacityBytes()) return false;
    this.#holders.add(claim);
    this.heldBytes += claim.bytes;
    return true;
  }
}
