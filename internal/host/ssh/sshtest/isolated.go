package sshtest

import (
	"os"
	"os/exec"
	"testing"
)

// StartIsolated is like Start, in a mount namespace in which a shell script runs first.
func StartIsolated(t testing.TB, script string, lines ...string) *Server {
	t.Helper()
	if out, err := exec.Command("unshare", "-m", "true").CombinedOutput(); err != nil {
		t.Skipf("a mount namespace cannot be made here: %v: %s", err, out)
	}
	return start(t, []string{"unshare", "-m", "sh", "-ec", script + "\nexec \"$@\"", "sh"}, lines)
}

// Password is the password of the user that StartWithAccount creates.
const Password = `a '$ecret\`

// StartWithAccount starts an sshd whose user exists only for that server, has Password and no key, and
// may use sudo with that password. The sudoers lines are added last.
func StartWithAccount(t testing.TB, sudoers string, lines ...string) *Server {
	t.Helper()
	if _, err := exec.LookPath("sudo"); err != nil {
		t.Skip("sudo is not installed")
	}
	const hash = "$6$test$5Rqp86EizAI9ID05gLZHQGx4VS1A9ax7OkZAF62/c9Gyl3IIPUypQkdAPjgqPNmmo6vD5ElCETfQQ6igirUAS1"
	dir := &Server{Dir: t.TempDir()}
	if err := os.Mkdir(dir.Dir+"/pam.d", 0o755); err != nil {
		t.Fatal(err)
	}
	dir.write(t, "passwd", "root:x:0:0::/:/bin/sh\nsshd:x:100:100::/:/bin/false\nops:x:54321:54321::/:/bin/sh\n")
	dir.write(t, "shadow", "root:*:19000::::::\nops:"+hash+":19000::::::\n")
	dir.write(t, "sudoers", "Defaults !fqdn, !lecture, timestamp_timeout=0\nops ALL=(ALL) ALL\n"+sudoers+"\n")
	dir.write(t, "pam.d/other", "auth required pam_unix.so nodelay\naccount required pam_unix.so\nsession required pam_permit.so\n")
	s := StartIsolated(t, "cd '"+dir.Dir+"'; chmod 644 passwd; for f in *; do mount --bind $f /etc/$f; done", lines...)
	s.User = "ops"
	return s
}
