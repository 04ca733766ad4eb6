package remedy

import (
	"fmt"
	"os"
	"testing"
)

func TestLostExecuteBitsComeBack(t *testing.T) {
	const message = `OCI runtime create failed: exec: "runc": executable file not found in $PATH`
	for mode, want := range map[os.FileMode]string{
		0o644: "[{[chmod a+x /usr/sbin/runc] [chmod 644 /usr/sbin/runc]  false}]",
		0o755: "[]",
		0o666: "[]", // anyone could have written it
	} {
		n := newNode(t)
		n.write("/usr/sbin/runc", "\x7fELF")
		n.must(os.Chmod(n.Path("/usr/sbin/runc"), mode))
		if got := fmt.Sprint(n.repair("etcd", message).Commands); got != want {
			t.Errorf("mode %o: got %s, want %s", mode, got, want)
		}
	}
}
