package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// A member exits right after its start, because its certificate is invalid.
func TestIntegrationMemberDiesAtStart(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m2", "m3")
	n := l.node("m3")
	good := n.cert
	n.cert = filepath.Join(l.dir, "broken.crt")
	must(t, os.WriteFile(n.cert, []byte("broken"), 0o600))
	l.write()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 13, "start-member@m3", "the process exited", "salvor case resume")
	n.cert = good
	l.writeEtcd(n)
	l.wantResumed()
}
