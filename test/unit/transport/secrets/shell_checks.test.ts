/** The silent checks that stay whole in a shell's trace. The lines are those of real shells. */
import { expect } from "bun:test";
import { withSecretsHidden } from "../../../../src/transport/secrets/output_secrets.ts";
import { test, testMatrix } from "../../../support/matrix.ts";

const hidden = (text: string, env = {}) => withSecretsHidden([text], { env, cwd: "/" }, [])[0];

testMatrix(6, [
  "+ '[' -s dump.sql ']'",
  "+ [ -s dump.sql ]",
  "+ [[ ! -d /mnt/backup ]]",
  "+ test -f dump.sql",
  "+ '[' 3 -gt 100 ']'",
  "+ [ 503 = 200 ]",

  // bash
  "+ backup.sh:12: '[' -s dump.sql ']'",
  "+ 12: '[' -s dump.sql ']'",
  "+ '[' '!' -e 'my dump.sql' ']'",
  "+ '[' -s '' ']'",
  "+ '[' -s ']'",
  String.raw`+ test '!' -f 'it'\''s'`,
  "+ [[ -s my dump - old.sql ]]",
  "+ '[' '  3' -gt -100 ']'",
  "+ '[' '' -ge 1048576 ']'",
  "+ '[' 3 '!=' 3 ']'",
  String.raw`+ [[ 503 == \2\0\0 ]]`,
  "+ '[' -f dump.sql -a -s dump.sql ']'",
  "+ '[' dump.sql -nt 'last run' ']'",
  "++ /usr/bin/test -s Übersicht.pdf",
  "+ command test -s day=2027-01-08/a.csv",
  "+ ((  3 > 100  ))",
  "+ (( free_kb>=100 ))",
  // dash
  "+ [ -s  ]",
  "+ [   3 -gt 100 ]",
  "+ [  -gt 100 ]",
  "+ test ! -f it's",
  // BusyBox
  "+ '[' -s dump.sql ]",
  "+ '['  -gt 100 ]",
  "+ '[' 3 '=' 0 ]",
  "+ '[[' '!' -e dump.sql '&&' -s old.sql ]]",
  // zsh
  "+job.zsh:3> [ -s dump.sql ']'",
  "+job.zsh:3> [[ ! -e dump.sql || 3 -eq 4 ]]",
  // ksh and mksh
  String.raw`+ test ! -f $'it\'s'`,
  "+ ((3>=100))",
  "+ let ' 3 > 100 '",

  "Jan 05 03:00:01 + [ -s dump.sql ]",
  "+ sync\nOK+ '[' -s dump.sql ']'",
])("%j stays whole", (trace) => {
  expect(hidden(trace)).toBe(trace);
});

testMatrix(3, [
  ["+ '[' -n s3cr3t ']'", "+ '[' …"],
  ["+ [ s3cr3t = other ]", "+ [ …"],
  ["+ [ 4711 = 4712 ]", "+ [ …"],

  ["+ [[ ! -z s3cr3t ]]", "+ [[ …"],
  ["+ test s3cr3t", "+ test …"],
  ["+ test 4711", "+ test …"],
  ["+ [ -n 4711 ]", "+ [ …"],
  ["+ [ s3cr3t -eq 1 ]", "+ [ …"],
  ["+ [ -f = s3cr3t ]", "+ [ …"],
  ["+ '[' -f '!=' s3cr3t ']'", "+ '[' …"],
  ["+ [ -f a -a s3cr3t ]", "+ [ …"],
  ["+ [ -f a -o -n s3cr3t ]", "+ [ …"],
  ["+job:1> [[ -f a && s3cr3t == b ]]", "+job:1> [[ …"],
  ["+ '[[' -f a '||' s3cr3t ]]", "+ '[[' …"],
  ["+ test -f 'a\ns3cr3t'", "+ test …"],
  ["+ test -f a+ echo s3cr3t", "+ test …"],
  ["+ ./test -p s3cr3t", "+ ./test …"],
  ["+ test -u me -p s3cr3t", "+ test …"],
  ["+ (( pin = 4711 ))", "+ (( …"],
  ["+ (( 4711 == s3cr3t ))", "+ (( …"],
  ["+ sync\nOK+ '[' -n s3cr3t ']'", "+ sync\nOK+ '[' …"],
  ["+ sync\nOK+ [[ s3cr3t == a ]]", "+ sync\nOK+ [[ …"],
])("%j loses its arguments", (trace, shown) => {
  expect(hidden(trace)).toBe(shown);
});

test("a secret that a script tries as a file's name is still hidden", () => {
  expect(hidden("+ [ -f tulip-Garden7 ]", { A_KEY: "tulip-Garden7" })).toBe("+ [ -f [hidden] ]");
  expect(hidden("+ PASSWORD=tulip-Garden7\n+ [ -f tulip-Garden7 ]")).toBe(
    "+ PASSWORD …\n+ [ -f [hidden] ]",
  );
});
