package node

import (
	"context"
	"debug/buildinfo"
	"os/exec"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// etcdModule is linked into every etcd since 3.5, and has the same version as etcd.
const etcdModule = "go.etcd.io/etcd/api/v3"

// Version returns the version of the member's etcd binary, whether or not it is running. It reads the
// Go build information and does not execute the binary. It returns "" if the binary is not found (for
// example, because it is in a container image), is a wrapper script, or is older than 3.5.
func Version(ctx context.Context, m cluster.Member, f cluster.ProcessFacts) string {
	if f.Running {
		return BinaryVersion(proc.Process{PID: f.PID}.Path("exe"))
	}
	var argv []string
	switch {
	case m.Run.Process != nil:
		argv = m.Run.Process.Command
	case m.Run.Systemd != "":
		if u, err := ShowUnit(ctx, m.Run.Systemd); err == nil {
			argv, _ = u.Argv()
		}
	}
	if len(argv) == 0 {
		return ""
	}
	path, err := exec.LookPath(argv[0])
	if err != nil {
		return ""
	}
	return BinaryVersion(path)
}

// BinaryVersion returns the version of etcdModule in a binary, or "" if it is not linked in.
func BinaryVersion(path string) string {
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return ""
	}
	for _, d := range info.Deps {
		if d.Path == etcdModule && d.Replace != nil && cluster.Minor(d.Replace.Version) != "" { // a distribution's fork
			version, _, _ := strings.Cut(d.Replace.Version[1:], "-")
			return version
		}
		if d.Path == etcdModule && cluster.Minor(d.Version) != "" {
			return d.Version[1:]
		}
	}
	return ""
}
