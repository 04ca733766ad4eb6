package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Spec is the input of the process that runs in the namespace.
type Spec struct {
	// Dir is the scratch directory, which holds the data dir of Member.
	Dir   string
	Flags []string
	// Token is a token that the live cluster issued for Audience. It may be empty.
	Token string
	// FromObjects is true for a backup that was taken through the API. The drill then starts from
	// ObjectsFile, and tests neither tokens nor the scheduler, which belong to the provider.
	FromObjects bool
	// Distribution is set if one server runs the whole control plane. ServerFlags are then its own
	// flags, and ServerToken decrypts the bootstrap data.
	Distribution cluster.Distribution
	ServerFlags  []string
	ServerToken  string
}

// commands returns the drill's processes. The first serves the API.
func (o Spec) commands(etcdURL string, moreFlags ...string) []distro.DrillCommand {
	all := distro.OfNode(cluster.Node{Distribution: o.Distribution}).DrillCommands(distro.Drill{Dir: o.Dir, Etcd: etcdURL,
		APIServerFlags: slices.Concat(o.Flags, moreFlags), ServerFlags: o.ServerFlags, ServerToken: o.ServerToken})
	if o.FromObjects {
		return all[:1]
	}
	return all
}

// ObjectsFile returns the path at which the drill expects the backup's objects.
func (o Spec) ObjectsFile() string { return filepath.Join(o.Dir, "objects.jsonl") }

// Audience is the audience of a drill's token. No API server accepts it for authentication.
const Audience = "salvor-drill"

// Member returns the drill's etcd member.
func (o Spec) Member() datadir.RestoreMember {
	return datadir.RestoreMember{Name: "drill", Dir: filepath.Join(o.Dir, "etcd"), PeerURLs: []string{"http://127.0.0.1:1"}}
}

// Binaries finds the programs that a drill needs. It looks in dir if that is set. Otherwise it
// prefers the binaries that are running on this host, and falls back on PATH.
func Binaries(dir string, here cluster.Node, spec Spec) (paths []string, err error) {
	for _, c := range spec.commands("") {
		name := c.Program
		if dir != "" {
			name = dir + "/" + name
		} else if exe := runningExecutable(here, c.Role); exe != "" {
			name = exe
		}
		path, err := exec.LookPath(name)
		if err != nil && spec.FromObjects { // a managed cluster has no control plane host
			return nil, i18n.Errorf("find %s: %w; download your cluster's version from https://kubernetes.io/releases/download/, and pass its directory with --programs", c.Program, err)
		}
		if err != nil {
			return nil, i18n.Errorf("find %s: %w; pass --programs with a directory that has your version of the binary, or run the drill on a control plane host", c.Program, err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// runningExecutable returns the executable of a component that runs on this host, or "". Any user can give a
// process that name, so only an executable owned by root is trusted.
func runningExecutable(here cluster.Node, role cluster.Role) string {
	p, err := node.OfNode(here, role).Process()
	if here.Distribution != "" { // the server also contains the kubelet
		p, err = node.Kubelet(context.Background(), here)
	}
	var stat syscall.Stat_t
	exe := fmt.Sprintf("/proc/%d/exe", p.PID)
	if err != nil || here.Component(role) == (cluster.Component{}) || syscall.Stat(exe, &stat) != nil || stat.Uid != 0 {
		return ""
	}
	return exe
}

// CheckMemory returns an error if this host has too little memory for a drill with a snapshot of
// the given size.
func CheckMemory(snapshot int64) error {
	free, need := procBytes("/proc/meminfo", "MemAvailable"), 1<<30+3*snapshot
	if free < need {
		return i18n.Errorf("the drill needs about %s of memory, but only %s is available: use another host", i18n.Size(need), i18n.Size(free))
	}
	return nil
}

// procBytes reads a value in kB from a file in /proc and returns it in bytes, or 0 if it is missing.
func procBytes(path, name string) (n int64) {
	text, _ := os.ReadFile(path)
	_, rest, _ := strings.Cut(string(text), name+":")
	_, _ = fmt.Sscan(rest, &n)
	return n << 10
}

// Run re-executes this binary in new namespaces, where it calls Inside, and adds the results to r.
// The child exits when this process does, and takes all of its own children with it.
func (r *Record) Run(ctx context.Context, spec Spec, programs []string) error {
	var files []*os.File
	for _, path := range programs {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		files = append(files, f)
	}
	var out, stderr bytes.Buffer
	var startErr error
	for _, namespaces := range isolations() {
		cmd := exec.CommandContext(ctx, "/proc/self/exe", "drill-inside")
		cmd.SysProcAttr, cmd.ExtraFiles, cmd.Stdout, cmd.Stderr, cmd.Env = namespaces, files, &out, &stderr, []string{}
		in, err := cmd.StdinPipe()
		if err != nil {
			return err
		}
		if startErr = cmd.Start(); startErr != nil {
			continue
		}
		if err := errors.Join(json.NewEncoder(in).Encode(spec), cmd.Wait()); err != nil {
			r.Phases = append(r.Phases, Phase{Name: "etcd", Error: fmt.Sprintf("the drill process exited: %v: %.1000s%.1000s", err, redact.Secrets(stderr.Bytes()), redact.Secrets(out.Bytes()))})
			return ctx.Err()
		}
		var found Record
		err = json.Unmarshal(out.Bytes(), &found)
		r.Phases, r.Objects, r.Version, r.Memory = append(r.Phases, found.Phases...), found.Objects, found.Version, found.Memory
		return err
	}
	return errors.Join(i18n.Errorf("a drill needs its own network namespace: run it as root on Linux (for the agent, see docs/guides/drills.md)"), startErr)
}
