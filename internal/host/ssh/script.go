package ssh

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// These scripts run before the binary is installed. They need only POSIX tools and sha256sum, and use
// gzip or zstd if available. They are constants, and all variable data arrives as arguments or on
// standard input. SFTP is not used because it needs another protocol parser on both sides, is
// disabled or chrooted on some hosts, and cannot write where only root can.

// scriptFunctions defines the functions that all scripts use.
//
//	say, die   send one line to the coordinator; die also exits
//	digest     prints the SHA-256 of a file
//	safe       fails if anyone but root and this user can replace files in
//	           the working directory or in any of its parents
const scriptFunctions = `
umask 077;
trap "" PIPE;
me=$(id -u);
say() { printf "%s\n" "$*"; };
die() { say "fail $*"; exit 1; };
digest() { sha256sum <"$1" | cut -c1-64; };
safe() {
  p=$(pwd -P);
  while :; do
    if [ -n "$(find "$p" -prune \( ! -user 0 ! -user "$me" -o \( -perm -0002 -o -perm -0020 ! -group 0 \) ! -perm -1000 \) -print)" ]; then
      die "$p is writable by other users";
    fi;
    if [ "$p" = / ]; then return; fi;
    p=$(dirname "$p");
  done;
};
`

// uploadScript installs the binary.
//
//	$1 directory   $2 name   $3 SHA-256   $4 a random suffix
//
// It changes nothing until it receives "go". Lines marked ← come from the coordinator:
//
//	system OS MACHINE
//	have good | have bad | have none
//	← go
//	free LINE                   the last line of df, in KiB
//	part SIZE SHA256            the partial file from an earlier attempt
//	codec zstd | gzip | cat
//	← keep | anew
//	← the remaining bytes, compressed, until the end of standard input
//	placed SHA256 | fail WHY
//
// An attempt claims the partial file by renaming it, so that two coordinators never write to the
// same file, and renames it back on failure. Nothing is fsynced, because the binary is always
// verified before it is run. That also catches damage from a power failure.
const uploadScript = scriptFunctions + `
d=$1 n=$2 sum=$3 mine=$2.part.$4 have=none;
if ! command -v sha256sum >/dev/null; then die "sha256sum is not installed"; fi;
say "system $(uname -s) $(uname -m)";
if [ -d "$d" ]; then
  cd "$d" || die "cannot enter $d";
  safe;
  if [ -e "./$n" ] || [ -L "./$n" ]; then
    have=bad;
    if [ -f "./$n" ] && [ -n "$(find "./$n" -prune -type f -user "$me" -perm 0700 -print)" ] && [ "$(digest "./$n")" = "$sum" ]; then have=good; fi;
  fi;
fi;
say "have $have";
read -r go || exit 0;
if [ "$go" != go ]; then exit 0; fi;
mkdir -p "$d" || die "cannot create $d";
cd "$d" || die "cannot enter $d";
safe;
chmod 0700 . || die "cannot set the permissions of $d";
say "free $(df -P -k . | tail -n 1)";
find . -type f -name "salvor-*.part.*" -mtime +0 -exec rm -f {} +;
mv -f "./$n.part" "./$mine" 2>/dev/null || : >"./$mine" || die "cannot write to $d";
back() { mv -f "./$mine" "./$n.part"; };
say "part $(($(wc -c <"./$mine"))) $(digest "./$mine")";
c=cat;
if command -v gzip >/dev/null; then c=gzip; fi;
if command -v zstd >/dev/null; then c=zstd; fi;
say "codec $c";
if ! read -r from; then back; exit 1; fi;
if [ "$from" = anew ]; then : >"./$mine"; fi;
case $c in cat) cat;; *) "$c" -d -q -c;; esac >>"./$mine";
got=$(digest "./$mine");
if [ "$got" != "$sum" ]; then
  back;
  die "the uploaded file has the wrong digest $got";
fi;
chmod 0700 "./$mine" || die "cannot make the binary executable";
if [ "$have" = bad ]; then mv -f "./$n" "./$n.bad.$4" || die "cannot move the existing file aside"; fi;
mv -f "./$mine" "./$n" || die "cannot rename the uploaded file";
say "placed $got";
`

// removeScript removes all complete and partial salvor binaries from the directory $1, and the
// directory itself if it is then empty.
const removeScript = scriptFunctions + `
if [ ! -d "$1" ]; then say removed; exit 0; fi;
cd "$1" || die "cannot enter $1";
safe;
find . -type f -name "salvor-*" -exec rm -f {} + || die "cannot remove salvor from $1";
cd / && rmdir "$1" 2>/dev/null;
say removed;
`

// oneLine joins a script into one line, because the launcher accepts no newlines in an argument.
// The script must therefore be valid when every run of white space becomes one space.
func oneLine(script string) string { return strings.Join(strings.Fields(script), " ") }

// scriptError converts the message of a script's "fail" line to a translatable error with the same
// English text.
func scriptError(message string) error {
	if dir, ok := strings.CutSuffix(message, " is writable by other users"); ok {
		return i18n.Errorf("%s is writable by other users", dir)
	}
	for _, withArgument := range []func(string) i18n.Text{
		func(s string) i18n.Text { return i18n.Textf("cannot enter %s", s) },
		func(s string) i18n.Text { return i18n.Textf("cannot create %s", s) },
		func(s string) i18n.Text { return i18n.Textf("cannot set the permissions of %s", s) },
		func(s string) i18n.Text { return i18n.Textf("cannot write to %s", s) },
		func(s string) i18n.Text { return i18n.Textf("cannot remove salvor from %s", s) },
		func(s string) i18n.Text { return i18n.Textf("the uploaded file has the wrong digest %s", s) },
	} {
		if argument, ok := strings.CutPrefix(message, withArgument("").String()); ok {
			return withArgument(argument).Err()
		}
	}
	for _, text := range []i18n.Text{
		i18n.Textf("sha256sum is not installed"),
		i18n.Textf("cannot make the binary executable"),
		i18n.Textf("cannot move the existing file aside"),
		i18n.Textf("cannot rename the uploaded file"),
	} {
		if message == text.String() {
			return text.Err()
		}
	}
	return i18n.Verbatim(message).Err()
}
