/** The users of this machine, as `/etc/passwd` names them. */

/** A user of /etc/passwd. Users that the system keeps elsewhere are missing. */
export interface User {
  readonly name: string;
  readonly uid: number;
  /** The group that new files of this user get. */
  readonly gid: number;
  readonly home: string;
}

/** @param text the content of /etc/passwd; null if it cannot be read */
export function usersIn(text: string | null): readonly User[] {
  const entries = (text ?? "").split("\n").map((line) => line.split(":"));
  return entries.flatMap(([name = "", , uid = "", gid = "", , home = ""]) =>
    name === "" || uid === "" ? [] : [{ name, uid: Number(uid), gid: Number(gid), home }],
  );
}

/** Returns the name of a user, or `uid 1002` if nobody has that number. */
export function nameOf(uid: number, users: readonly User[]): string {
  return users.find((user) => user.uid === uid)?.name ?? `uid ${uid}`;
}

/**
 * Returns a name to show for the user of this process. A Mac's users are not in /etc/passwd, so the
 * environment comes next. Anybody can set that, so no decision may depend on the result.
 */
export function ownName(
  uid: number,
  users: readonly User[],
  env: Readonly<Record<string, string | undefined>>,
): string {
  const listed = users.find((user) => user.uid === uid)?.name;
  const claimed = [env["LOGNAME"], env["USER"]].find((name = "") => PRINTABLE_NAME.test(name));
  return listed ?? claimed ?? nameOf(uid, users);
}

const PRINTABLE_NAME = /^[\p{L}\p{M}\p{N}_ .@$\\-]{1,64}$/u;

/**
 * Returns a user as an argument for `sudo -u`, ready for a shell. If the name is unknown or unsafe,
 * returns the number.
 * @example sudoName(54_321, users) === "'#54321'"
 */
export function sudoName(uid: number, users: readonly User[]): string {
  return plainName(uid, users) ?? `'#${uid}'`;
}

/** Returns the name of a user, or null if it is unknown or unsafe as an argument in a shell. */
export function plainName(uid: number, users: readonly User[]): string | null {
  const name = users.find((user) => user.uid === uid)?.name ?? "";
  return /^[a-z_][\w.-]*$/i.test(name) ? name : null;
}
