/** Matches the paths of tests, and of the files beside them that only tests and suites use. */
export const TEST_FILE = /(\.test|testkit)\.ts$/;
