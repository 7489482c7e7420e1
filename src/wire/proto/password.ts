/** bcrypt ignores all later bytes of a password, so members refuse to store a longer one. */
export const PASSWORD_BYTES_MAX = 72;
