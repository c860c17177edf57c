import { describe, expect, test } from "bun:test";
import {
  exposureOf,
  type FileFacts,
  type Files,
  follow,
  letsOthers,
  trustingAdmins,
} from "../../../src/platform/trust.ts";
import { ADMIN, MACOS_PASSWD, STAFF } from "../../fixtures/macos.ts";

const ALICE = 1_000;
const BOB = 1_001;
/** A group that both are in. */
const TEAM = 2_000;

/**
 * A name as it is written below: what it is, whose, of which group, with which mode; a link has its
 * target.
 */
type Entry = readonly [
  kind: FileFacts["kind"],
  uid: number,
  mode: number,
  more?: { readonly gid?: number; readonly to?: string },
];

const USERS =
  "root:x:0:0::/root:/bin/sh\nalice:x:1000:1000::/home/alice:/bin/sh\nbob:x:1001:1001::/home/bob:/bin/sh\n";
const GROUPS = "root:x:0:\nalice:x:1000:\nbob:x:1001:alice\nteam:x:2000:alice,bob\n";

interface Machine {
  readonly users?: string;
  readonly groups?: string;
  /** `/etc/nsswitch.conf`. */
  readonly sources?: string;
  /** Names with an access control list. */
  readonly listed?: readonly string[];
}

function files(
  entries: Readonly<Record<string, Entry>>,
  { users = USERS, groups = GROUPS, sources, listed = [] }: Machine = {},
): Files {
  const all: Readonly<Record<string, Entry>> = {
    "/": ["directory", 0, 0o755],
    "/home": ["directory", 0, 0o755],
    ...entries,
  };
  const texts: Readonly<Record<string, string | undefined>> = {
    "/etc/passwd": users,
    "/etc/group": groups,
    "/etc/nsswitch.conf": sources,
  };
  return {
    facts: (path) => {
      const found = all[path];
      if (found === undefined) return null;
      const [kind, uid, mode, { gid = uid } = {}] = found;
      return { kind, uid, gid, mode, size: 1 };
    },
    target: (link) => all[link]?.[3]?.to ?? "",
    text: (path) => texts[path] ?? null,
    isReadOnly: () => false,
    hasAcl: (path) => listed.includes(path),
  };
}

const OWN: Readonly<Record<string, Entry>> = {
  "/home/alice": ["directory", ALICE, 0o750],
  "/home/alice/o.db": ["file", ALICE, 0o600],
};

/** The directory through which somebody else could change the file; null: there is none. */
function opened(
  entries: Readonly<Record<string, Entry>>,
  machine: Machine = {},
  path = "/home/alice/o.db",
  uid = ALICE,
): string | null {
  return follow(path, uid, files({ ...OWN, ...entries }, machine)).open?.path ?? null;
}

describe("who could change what a path leads to", () => {
  test.each<[string, string | null, Readonly<Record<string, Entry>>]>([
    ["nobody, in one's own home", null, {}],
    [
      "everybody, where others may write",
      "/home/alice",
      { "/home/alice": ["directory", ALICE, 0o757] },
    ],
    [
      "everybody, also where names of others are kept: they can add some",
      "/home/alice",
      { "/home/alice": ["directory", ALICE, 0o1777] },
    ],
    [
      "its group, where that has others",
      "/home/alice",
      { "/home/alice": ["directory", ALICE, 0o770, { gid: 2_000 }] },
    ],
    ["its owner", "/home/alice", { "/home/alice": ["directory", BOB, 0o755] }],
    ["who may exchange a directory above", "/home", { "/home": ["directory", 0, 0o777] }],
    ["nobody, where directories above are kept", null, { "/home": ["directory", 0, 0o1777] }],
    ["root alone, whose directory it is", null, { "/home/alice": ["directory", 0, 0o755] }],
  ])("%s", (_, open, entries) => {
    expect(opened(entries)).toBe(open);
  });

  test("another user's directory within a sticky one may have been planted", () => {
    const entries: Readonly<Record<string, Entry>> = {
      "/tmp": ["directory", 0, 0o1777],
      "/tmp/x": ["directory", BOB, 0o755],
    };
    expect(opened(entries, {}, "/tmp/x/o.db")).toBe("/tmp");
    expect(
      opened({ ...entries, "/tmp/x": ["directory", ALICE, 0o700] }, {}, "/tmp/x/o.db"),
    ).toBeNull();
  });

  test("a sticky directory does not protect against its own owner", () => {
    const entries: Readonly<Record<string, Entry>> = {
      "/srv": ["directory", BOB, 0o1777],
      "/srv/x": ["directory", ALICE, 0o700],
      "/srv/link": ["link", ALICE, 0o777, { to: "/home/alice/o.db" }],
    };
    expect(opened(entries, {}, "/srv/x/o.db")).toBe("/srv");
    expect(follow("/srv/link", ALICE, files({ ...OWN, ...entries })).link).toMatchObject({
      is: "planted",
    });
  });

  test("a path that is yet to be created counts as the caller's own", () => {
    const tmp: Readonly<Record<string, Entry>> = { "/tmp": ["directory", 0, 0o1777] };
    expect(opened(tmp, {}, "/tmp/new/directory/o.db")).toBeNull();
    expect(opened(tmp, {}, "/tmp/o.db")).toBe("/tmp");
    expect(opened({ "/tmp": ["directory", 0, 0o777] }, {}, "/tmp/new/o.db")).toBe("/tmp");
  });

  test("in a container with mapped IDs, the owner of everything counts as root", () => {
    const nobody = 65_534;
    const entries: Readonly<Record<string, Entry>> = {
      "/": ["directory", nobody, 0o755],
      "/home": ["directory", nobody, 0o755],
    };
    expect(opened(entries)).toBeNull();
    expect(opened({ "/home": ["directory", nobody, 0o755] })).toBe("/home");
    // In a directory of all that number may stand for anybody.
    const planted: Readonly<Record<string, Entry>> = {
      "/tmp": ["directory", nobody, 0o1777],
      "/tmp/x": ["directory", nobody, 0o755],
    };
    expect(opened({ ...entries, ...planted }, {}, "/tmp/x/o.db")).toBe("/tmp");
  });
});

describe("a private group", () => {
  const shared: Readonly<Record<string, Entry>> = { "/home/alice": ["directory", ALICE, 0o775] };
  test.each<[string, string | null, Machine]>([
    ["is nobody else", null, {}],
    ["is one of two with another member", "/home/alice", { groups: "alice:x:1000:alice,bob\n" }],
    [
      "is one of two where its number has a second name",
      "/home/alice",
      { groups: "alice:x:1000:\nteam:x:1000:bob\n" },
    ],
    [
      "is one of two where another user begins in it",
      "/home/alice",
      { users: `${USERS}eve:x:1002:1000::/:/bin/sh\n` },
    ],
    [
      "is not all that may write where a list says more",
      "/home/alice",
      { listed: ["/home/alice"] },
    ],
    [
      "is not known where users are kept elsewhere",
      "/home/alice",
      { users: "root:x:0:0::/root:/bin/sh\n" },
    ],
    ["is not known where groups are kept elsewhere", "/home/alice", { groups: "root:x:0:\n" }],
  ])("%s", (_, open, machine) => {
    expect(opened(shared, machine)).toBe(open);
  });

  test("includes root's group, and a group without members", () => {
    const at = (uid: number, gid: number, groups = `${GROUPS}staff:x:50:\n`): string | null =>
      opened(
        { "/srv": ["directory", 0, 0o2775, { gid }], "/srv/o.db": ["file", uid, 0o600] },
        { groups },
        "/srv/o.db",
        uid,
      );
    for (const uid of [0, ALICE]) {
      expect([at(uid, 0), at(uid, 50), at(uid, 2_000)]).toEqual([null, null, "/srv"]);
      expect(at(uid, 0, "root:x:0:root\n")).toBeNull();
      expect(at(uid, 0, "root:x:0:root,bob\n")).toBe("/srv");
      expect(at(uid, 50, "staff:x:50:kept-elsewhere\n")).toBe("/srv");
    }
  });
});

test("a group without local members may have some in a directory service, unless it is the user's own", () => {
  const at = (gid: number, sources: string): string | null =>
    opened(
      { "/srv": ["directory", 0, 0o2775, { gid }], "/srv/o.db": ["file", ALICE, 0o600] },
      { groups: `${GROUPS}staff:x:50:\n`, sources },
      "/srv/o.db",
    );
  const local =
    "passwd: files systemd\ngroup:  files [SUCCESS=merge] systemd # sss\nhosts: files dns\n";
  const company = "passwd: files\ngroup: files sss\n";
  expect([at(50, local), at(50, company), at(ALICE, company)]).toEqual([null, "/srv", null]);
});

describe("symlinks", () => {
  const data: Readonly<Record<string, Entry>> = {
    "/home/alice/real": ["directory", ALICE, 0o700],
    "/home/alice/real/o.db": ["file", ALICE, 0o600],
  };
  const way = (path: string, entries: Readonly<Record<string, Entry>>) =>
    follow(path, ALICE, files({ ...OWN, ...data, ...entries }));

  test("are followed, and `..` is where the link has led to", () => {
    const entries: Readonly<Record<string, Entry>> = {
      "/home/alice/to": ["link", ALICE, 0o777, { to: "real" }],
      "/home/alice/real/up": ["link", ALICE, 0o777, { to: "/home/alice/to/../real/./o.db" }],
    };
    expect(way("/home/alice/to/up", entries)).toMatchObject({
      real: "/home/alice/real/o.db",
      file: { kind: "file" },
      open: null,
      link: null,
    });
  });

  test("that dangle or form a loop are reported", () => {
    const entries: Readonly<Record<string, Entry>> = {
      "/home/alice/gone": ["link", ALICE, 0o777, { to: "/nothing" }],
      "/home/alice/round": ["link", ALICE, 0o777, { to: "round" }],
    };
    for (const name of ["gone", "gone/o.db", "round"])
      expect(way(`/home/alice/${name}`, entries).link).toEqual({ is: "dangling" });
  });

  test("are trusted if nobody else could have created or changed them", () => {
    const at = (directory: Entry, link: Entry): Readonly<Record<string, Entry>> => ({
      "/tmp": directory,
      "/tmp/l": link,
    });
    const to = { to: "/home/alice/real/o.db" };
    const planted = { is: "planted", path: "/tmp/l", directory: "/tmp" } as const;
    expect(way("/tmp/l", at(["directory", 0, 0o1777], ["link", ALICE, 0o777, to])).link).toBeNull();
    expect(way("/tmp/l", at(["directory", 0, 0o1777], ["link", BOB, 0o777, to])).link).toEqual(
      planted,
    );
    expect(way("/tmp/l", at(["directory", 0, 0o777], ["link", ALICE, 0o777, to])).link).toEqual(
      planted,
    );
    expect(way("/tmp/l", at(["directory", BOB, 0o755], ["link", ALICE, 0o777, to])).link).toEqual(
      planted,
    );
  });
});

describe("a companion file, beside which nothing is trusted,", () => {
  const way = (entries: Readonly<Record<string, Entry>>, path = "/home/alice/o.db") =>
    follow(path, ALICE, files({ ...OWN, ...entries }));
  const tmp: Readonly<Record<string, Entry>> = {
    "/tmp": ["directory", 0, 0o1777],
    "/tmp/f": ["file", ALICE, 0o600],
  };

  test("cannot be replaced in a sticky directory", () => {
    expect(way(tmp, "/tmp/f")).toMatchObject({ exchangeable: null, open: { path: "/tmp" } });
    expect(way({ ...tmp, "/tmp/f": ["file", BOB, 0o644] }, "/tmp/f").exchangeable?.path).toBe(
      "/tmp",
    );
    expect(way({ ...tmp, "/tmp": ["directory", 0, 0o777] }, "/tmp/f").exchangeable?.path).toBe(
      "/tmp",
    );
  });

  test("is foreign if another user owns it or can write to it", () => {
    const isShared = (entry: Entry): boolean => way({ "/home/alice/o.db": entry }).isShared;
    expect([["file", ALICE, 0o664] as const, ["file", 0, 0o644] as const].map(isShared)).toEqual([
      false,
      false,
    ]);
    expect([["file", BOB, 0o600] as const, ["file", ALICE, 0o646] as const].map(isShared)).toEqual([
      true,
      true,
    ]);
  });

  test("is open to the users that its mode or its access list allows", () => {
    const path = "/home/alice/o.db";
    const lets = (mode: number, gid: number, listed: readonly string[] = []): readonly string[] => {
      const facts: FileFacts = { kind: "file", uid: ALICE, gid, mode, size: 1 };
      const acts = ["read", "write"] as const;
      return acts.filter((act) => letsOthers(act, { path, facts }, ALICE, files({}, { listed })));
    };
    expect(lets(0o600, ALICE)).toEqual([]);
    expect(lets(0o664, ALICE)).toEqual(["read"]);
    expect(lets(0o606, ALICE)).toEqual(["read", "write"]);
    expect(lets(0o660, TEAM)).toEqual(["read", "write"]);
    expect(lets(0o660, ALICE, [path])).toEqual(["read", "write"]);
  });

  test("is reported below another user's directory, wherever that is", () => {
    expect(way({}).foreign).toBeNull();
    expect(
      way({ ...tmp, "/tmp/bob": ["directory", BOB, 0o755] }, "/tmp/bob/new/f").foreign?.path,
    ).toBe("/tmp/bob");
  });
});

test.each([0, 501])("on macOS, uid %d treats every group as shared", (uid) => {
  const machine = files(
    {},
    { users: "# Open Directory.\nroot:*:0:0::/var/root:/bin/sh\n", groups: "staff:*:20:root\n" },
  );
  const facts: FileFacts = { kind: "file", uid, gid: 20, mode: 0o660, size: 1 };
  expect(letsOthers("write", { path: "/a", facts }, uid, machine)).toBeTrue();
});

describe("a command of Homebrew", () => {
  /** Homebrew's install.sh gives `bin` and `Cellar` to the user and to `admin`, with g+rwx. */
  function homebrew(bin: Entry, users = MACOS_PASSWD): Files {
    const entries: Readonly<Record<string, Entry>> = {
      "/brew": ["directory", 0, 0o755],
      "/brew/bin": bin,
      "/brew/bin/ntfy": ["link", 501, 0o755, { gid: ADMIN, to: "../Cellar/ntfy" }],
      "/brew/Cellar": ["directory", 501, 0o775, { gid: ADMIN }],
      "/brew/Cellar/ntfy": ["file", 501, 0o555, { gid: ADMIN }],
    };
    return files(entries, { users });
  }
  const INSTALLED: Entry = ["directory", 501, 0o775, { gid: ADMIN }];
  const exposure = (machine: Files) => exposureOf(follow("/brew/bin/ntfy", 501, machine))?.by;

  test("is safe only where the group admin is trusted", () => {
    expect(exposure(trustingAdmins(homebrew(INSTALLED)))).toBeUndefined();
    expect(exposure(homebrew(INSTALLED))).toBe("link");
  });

  test.each([
    ["everybody can write", homebrew(["directory", 501, 0o777, { gid: ADMIN }]), "link"],
    ["another group can write", homebrew(["directory", 501, 0o775, { gid: STAFF }]), "link"],
    ["another user owns a directory", homebrew(["directory", 502, 0o775, { gid: ADMIN }]), "owner"],
    ["the group has that ID on Linux", homebrew(INSTALLED, USERS), "link"],
  ])("stays exposed if %s", (_, machine, by) => {
    expect(exposure(trustingAdmins(machine))).toBe(by);
  });
});
