package ssh

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// These scripts run before the binary is installed. They need only POSIX tools and sha256sum, and use
// faster tools if available. They are constants, and all variable data arrives as arguments or on
// standard input. SFTP is not used because it needs another protocol parser on both sides, is
// disabled or chrooted on some hosts, and cannot write where only root can.

// scriptFunctions defines the functions that all scripts use.
//
//	say, die   send one line to the coordinator; die also exits
//	digest     prints the SHA-256 of a file; openssl is up to four times as fast
//	safe       fails if anyone but root and this user can replace files in
//	           the working directory or in any of its parents
//	owned      tests for a directory of this user that is not a link. Anyone can
//	           create a spare directory's name in /tmp, but cannot replace root's.
const scriptFunctions = `
umask 077;
trap "" PIPE;
me=$(id -u);
say() { printf "%s\n" "$*"; };
die() { say "fail $*"; exit 1; };
digest() {
  h=$(openssl dgst -sha256 -r 2>/dev/null <"$1");
  h=${h%% *};
  if [ ${#h} != 64 ]; then h=$(sha256sum <"$1"); fi;
  say "${h%% *}";
};
owned() { [ -n "$(find "$1" -prune -type d -user "$me" -print 2>/dev/null)" ]; };
safe() {
  p=$(pwd -P);
  set --;
  while [ -n "$p" ]; do set -- "$@" "$p"; p=${p%/*}; done;
  p=$(find "$@" / -prune \( ! -user 0 ! -user "$me" -o \( -perm -0002 -o -perm -0020 ! -group 0 \) ! -perm -1000 \) -print);
  if [ -n "$p" ]; then
    p=$(say "$p" | head -n 1);
    die "$p is writable by other users";
  fi;
};
`

// intactFunction verifies the binary $n in the working directory: its owner, its mode and its SHA-256 $sum.
const intactFunction = `
intact() {
  if [ -z "$(find "./$n" -prune -type f -user "$me" -perm 0700 -print)" ]; then return 1; fi;
  [ -x "./$n" ] && [ "$(digest "./$n")" = "$sum" ];
};
`

// pruneFunctions removes what earlier uploads have left.
//
//	running   tests whether a process runs a file. Its coordinator may start more sessions from it.
//	used      sets the access time, even on a noatime mount.
//	recent    tests whether another version was installed or verified in the last hour. Its
//	          coordinator may be between two sessions.
//	prune     removes the other binaries in the working directory, except those whose name is $1.
//	          A partial file that an upload has claimed is left for a day.
const pruneFunctions = `
running() {
  for exe in /proc/[0-9]*/exe; do if [ "$exe" -ef "$1" ]; then return 0; fi; done;
  return 1;
};
used() { touch -ac "./$n"; };
recent() { [ "$1" != "$n" ] && [ "$1" = "${1%%.*}" ] && [ -n "$(find "./$1" -prune -amin -60 2>/dev/null)" ]; };
prune() {
  find . -type f -name "salvor-*.part.*" -mtime +0 -exec rm -f {} +;
  for old in salvor-???????????? salvor-????????????.part salvor-????????????.bad.*; do
    if [ -f "$old" ] && [ "${old%.part}" != "$1" ] && ! recent "$old" && ! running "$old"; then rm -f "./$old"; fi;
  done;
};
`

// runScript runs uploadScript. If the binary was already intact, it then executes it with the
// arguments after $6, which saves a session. The subshell keeps the script's umask, working
// directory and signal handling from the binary.
const runScript = `(` + uploadScript + `);
status=$?;
if [ "$status" != ` + statusIntact + ` ]; then exit "$status"; fi;
binary=$1/$2;
shift 6;
exec "$binary" "$@";
`

// statusIntact is the exit status of uploadScript after "have good".
const statusIntact = "100"

// uploadScript installs the binary.
//
//	$1 directory   $2 name   $3 SHA-256   $4 a random suffix   $5 size in bytes   $6 spare directories
//
// Until it receives "go", it only sets the binary's access time and creates a spare directory.
// Lines marked ← come from the coordinator:
//
//	system OS MACHINE
//	have good | have bad | have none
//	← go
//	free LINE                   the last line of df, in KiB
//	part SIZE SHA256            the partial file from an earlier attempt, or an identical
//	                            binary: the agent's, or the one in PATH
//	codec zstd | gzip | cat
//	← keep | anew
//	← the remaining bytes, compressed, until the end of standard input
//	placed SHA256 | fail WHY
//
// An attempt claims the partial file by renaming it, so that two coordinators never write to the
// same file, and renames it back on failure. Nothing is fsynced, because the binary is always
// verified before it is run. That also catches damage from a power failure.
const uploadScript = scriptFunctions + intactFunction + pruneFunctions + `
d=$1 n=$2 sum=$3 mine=$2.part.$4 size=$5 have=none same=;
if ! command -v sha256sum >/dev/null; then die "sha256sum is not installed"; fi;
say "system $(uname -s) $(uname -m)";
case " $6 " in *" $d "*)
  if [ "$me" = 0 ]; then mkdir "$d" 2>/dev/null; fi;
  owned "$d" || die "cannot create $d";;
esac;
if [ -d "$d" ]; then
  cd "$d" || die "cannot enter $d";
  safe;
  if [ -e "./$n" ] || [ -L "./$n" ]; then
    if intact; then used 2>/dev/null; say "have good"; exit ` + statusIntact + `; fi;
    have=bad;
  fi;
fi;
say "have $have";
read -r go || exit 0;
if [ "$go" != go ]; then exit 0; fi;
mkdir -p "$d" || die "cannot create $d";
cd "$d" || die "cannot enter $d";
safe;
chmod 0700 . || die "cannot set the permissions of $d";
prune "$n";
say "free $(df -P -k . | tail -n 1)";
mv -f "./$n.part" "./$mine" 2>/dev/null || true >"./$mine" || die "cannot write to $d";
chmod 0700 "./$mine" || die "cannot make the binary executable";
if [ ! -x "./$mine" ]; then rm -f "./$mine"; die "the file system is mounted noexec at $d"; fi;
back() { mv -f "./$mine" "./$n.part"; };
for f in /opt/salvor/bin/salvor "$(command -v salvor)"; do
  if [ -f "$f" ] && [ -O "$f" ] && [ "$(wc -c 2>/dev/null <"$f")" -eq "$size" ] 2>/dev/null && [ "$(digest "$f")" = "$sum" ]; then same=$f; break; fi;
done;
if [ -n "$same" ]; then say "part $size $sum"; else say "part $(($(wc -c <"./$mine"))) $(digest "./$mine")"; fi;
c=cat;
if command -v gzip >/dev/null; then c=gzip; fi;
if command -v zstd >/dev/null; then c=zstd; fi;
say "codec $c";
if ! read -r from; then back; exit 1; fi;
if [ "$from" = anew ]; then : >"./$mine"; fi;
if [ -n "$same" ]; then
  cat <"$same" >"./$mine";
else
  case $c in cat) cat;; *) "$c" -d -q -c;; esac >>"./$mine";
fi;
got=$(digest "./$mine");
if [ "$got" != "$sum" ]; then
  back;
  die "the uploaded file has the wrong digest $got";
fi;
if [ "$have" = bad ]; then mv -f "./$n" "./$n.bad.$4" || die "cannot move the existing file aside"; fi;
mv -f "./$mine" "./$n" || die "cannot rename the uploaded file";
for spare in $6; do
  if [ "$spare" != "$d" ] && owned "$spare"; then (cd "$spare" && prune "" && rmdir "$spare") 2>/dev/null; fi;
done;
say "placed $got";
`

// removeScript removes all complete and partial salvor binaries and their hidden files from the
// directory $1 and the spare directories $2, and each directory itself if it is then empty.
// The hidden files are checksums that earlier releases stored.
const removeScript = scriptFunctions + `
empty() {
  cd "$1" || die "cannot enter $1";
  safe;
  find . -type f \( -name "salvor-*" -o -name ".salvor-*" \) -exec rm -f {} + || die "cannot remove salvor from $1";
  cd / && rmdir "$1" 2>/dev/null;
};
for spare in $2; do if owned "$spare"; then empty "$spare"; fi; done;
if [ -d "$1" ]; then empty "$1"; fi;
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
		func(s string) i18n.Text { return i18n.Textf("the file system is mounted noexec at %s", s) },
		func(s string) i18n.Text { return i18n.Textf("cannot remove salvor from %s", s) },
		func(s string) i18n.Text { return i18n.Textf("the uploaded file has the wrong digest %s", s) },
	} {
		if argument, ok := strings.CutPrefix(message, withArgument("").String()); ok {
			return unusableDirError{withArgument(argument).Err()}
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
