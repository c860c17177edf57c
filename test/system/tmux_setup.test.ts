/** What `init --tmux` and `config edit` do to the rights of other users. */
import { expect, test } from "bun:test";
import { Desk, SCRIPT } from "../fixtures/tmux/desk.ts";

const FILE = "~/.config/outbox/settings.yaml";

test.each(["chown nobody", "chmod o+w", "setfacl -m u:nobody:w"])(
  "a script is refused after %s",
  (change) => {
    using desk = new Desk();
    expect(
      desk.run(
        `rm ${FILE}; ${change} ${SCRIPT}; outbox init --tmux || echo $?; ls ~/.config/outbox`,
      ),
    ).toMatch(/another user owns or can change[^]*\n77\nwake-tmux\n$/);
  },
);

test("the system's settings get a script that every user can run", () => {
  using desk = new Desk();
  desk.write(
    "~/bin/scene",
    `#!/bin/sh -e
rm -r ~/.config; mount -t tmpfs -o mode=755 none /etc; umask 022; mkdir /etc/outbox
cd /etc/outbox; echo 'log: { level: warn }' > settings.yaml
umask 077; outbox init --tmux --add > /dev/null; cat settings.yaml; stat -c %a *
chmod 700 wake-tmux; outbox init --tmux --add
`,
  );
  const output = desk.run("unshare --mount scene", 77);
  expect(output).toMatch(/"\.\/wake-tmux"[^]*\n644\n755\n.*only root can run it/);
  expect(output).not.toContain("TMUX_TMPDIR");
});

test.each([
  ["init --tmux --add", `setfacl -m u:nobody:r ${FILE}`],
  ["config edit", `setfacl -m u:nobody:r ${FILE}`],
  ["config edit", `chmod 640 ${FILE}; setfacl -dm u:nobody:r ~/.config/outbox`],
])("%s gives the settings no new reader after %s", (command, change) => {
  using desk = new Desk();
  desk.write("~/bin/edit", '#!/bin/sh\necho "# revival_ping" >> "$1"\n');
  const before = desk.run(`echo 'log: { level: warn }' > ${FILE}; ${change}; getfacl -p ${FILE}`);
  // The edited settings have no command, which `config edit` reports.
  const code = command === "config edit" ? 1 : 0;
  desk.run(`EDITOR=edit strace -f -e trace=%file -o ~/calls outbox ${command}`, code);
  expect(desk.run(`cat ${FILE}`)).toContain("revival_ping");
  expect(desk.run(`getfacl -p ${FILE}`)).toBe(before);
  expect(new Set(desk.read("calls").match(/(?<=settings\.yaml\..*O_EXCL.*, )0\d+/g))).toEqual(
    new Set(["0600"]),
  );
});
