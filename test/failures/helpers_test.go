package failures

import (
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// eventually waits for a finding to appear, and then calls wantFinding.
func (l *lab) eventually(want rules.Code, not ...rules.Code) {
	l.t.Helper()
	for range wait.Attempts() {
		if hasFinding(l.diagnose(), want) {
			break
		}
	}
	l.wantFinding(want, not...)
}

func hasFinding(d diagnose.Diagnosis, c rules.Code) bool {
	for _, f := range d.Findings {
		if f.Code == c {
			return true
		}
	}
	return false
}

// mustCtl is like ctl, but fails the test if the command fails.
func (l *lab) mustCtl(n string, args ...string) string {
	l.t.Helper()
	out, err := l.ctl(n, args...)
	if err != nil {
		l.t.Fatalf("etcdctl %v: %v: %s", args, err, out)
	}
	return out
}

// idOf returns a member's ID as etcdctl prints it.
func (l *lab) idOf(n string) string {
	l.t.Helper()
	for _, line := range strings.Split(l.mustCtl("m1", "member", "list"), "\n") {
		if fields := strings.Split(line, ", "); len(fields) > 2 && fields[2] == n {
			return fields[0]
		}
	}
	l.t.Fatalf("no member %s", n)
	return ""
}

// wipe kills a member, deletes its data dir and empties its log file.
func (l *lab) wipe(n string) {
	l.t.Helper()
	l.kill(n)
	l.must(os.RemoveAll(l.member(n).DataDir))
	l.must(os.Truncate(l.member(n).Run.Process.Log, 0))
}

// useVersion makes members run the given etcd version at their next start.
func (l *lab) useVersion(version string, names ...string) *lab {
	l.t.Helper()
	program := etcds.Path(l.t, version)
	for _, n := range names {
		for i := range l.cfg.Members {
			if m := &l.cfg.Members[i]; m.Name == n {
				m.Run.Process.Command = append([]string{program}, m.Run.Process.Command[1:]...)
			}
		}
	}
	return l
}
