import { Places } from "./places.ts";

/** A body of this length is no larger than a page of keys, so it needs no `large` place. */
export const USUAL_BODY_BYTES_MAX = 2 * 1024 * 1024;

/** Requests of different kinds have separate places, so that slow ones do not delay quick ones. */
export type Lane = keyof ReturnType<typeof newLanes>;

export function newLanes() {
  return {
    /**
     * The files of the page. Nobody has signed in yet, so an address stands for the user. Several
     * people can share an address, so a slow client gets no longer patience from its own address.
     */
    page: new Places({ total: 64, ofUser: 32, patienceMs: 5000, ownPatienceMs: 5000 }),
    /** Questions to the members about themselves. They are small, but wait for silent members. */
    status: new Places({ total: 64, ofUser: 16, patienceMs: 5000 }),
    /** Requests that hold one page of keys, or one value. */
    usual: new Places({ total: 6, ofUser: 3, patienceMs: 5000 }),
    /** Work on a whole file or folder, and all long bodies. */
    large: new Places({ total: 2, ofUser: 1, patienceMs: 20_000 }),
  };
}
