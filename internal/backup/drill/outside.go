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
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Orders are what the process in the namespace is told.
type Orders struct {
	// Dir is the scratch folder, which holds Member's data.
	Dir   string
	Flags []string
	// Token is one that the living cluster has issued for Audience; may be empty.
	Token string
}

// Audience is whom a token for a drill is good for: no API server lets it in.
const Audience = "salvor-drill"

// Member is the etcd of the copy.
func (o Orders) Member() datadir.RestoreMember {
	return datadir.RestoreMember{Name: "drill", Dir: filepath.Join(o.Dir, "etcd"), PeerURLs: []string{"http://127.0.0.1:1"}}
}

// Programs finds kube-apiserver and kube-scheduler: in a folder, or else those that run on
// this machine, or else in PATH.
func Programs(folder string, here cluster.Node) (paths []string, err error) {
	for _, role := range []cluster.Role{cluster.RoleAPIServer, cluster.RoleScheduler} {
		name := string(role)
		if folder != "" {
			name = folder + "/" + name
		} else if exe := running(here, role); exe != "" {
			name = exe
		}
		path, err := exec.LookPath(name)
		if err != nil {
			return nil, i18n.Errorf("find %s: %w; drill on a control plane, or name a folder with your version of it (--programs)", role, err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// running gives the program of a component of this machine. Anybody can call a process so:
// only one of root's is believed.
func running(here cluster.Node, role cluster.Role) string {
	p, err := node.OfNode(here, role).Process()
	var of syscall.Stat_t
	exe := fmt.Sprintf("/proc/%d/exe", p.PID)
	if err != nil || here.Component(role) == (cluster.Component{}) || syscall.Stat(exe, &of) != nil || of.Uid != 0 {
		return ""
	}
	return exe
}

// Room refuses a snapshot for whose control plane this machine lacks the memory.
func Room(snapshot int64) error {
	if free, need := kilobytes("/proc/meminfo", "MemAvailable"), 1<<30+3*snapshot; free < need {
		return i18n.Errorf("the drill needs about %s of memory, and %s are available: use another machine", i18n.Size(need), i18n.Size(free))
	}
	return nil
}

// kilobytes reads such a figure from a file of /proc, as bytes; 0 if there is none.
func kilobytes(path, name string) (n int64) {
	text, _ := os.ReadFile(path)
	_, rest, _ := strings.Cut(string(text), name+":")
	_, _ = fmt.Sscan(rest, &n)
	return n << 10
}

// Run starts this program anew in namespaces of its own, where it calls Inside, and adds what
// that has found. All that it starts ends with it, and it ends with this process.
func (r *Record) Run(ctx context.Context, o Orders, programs []string) error {
	var files []*os.File
	for _, path := range programs {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		files = append(files, f)
	}
	var out, said bytes.Buffer
	var refused error
	for _, way := range isolations() {
		cmd := exec.CommandContext(ctx, "/proc/self/exe", "drill-inside")
		cmd.SysProcAttr, cmd.ExtraFiles, cmd.Stdout, cmd.Stderr, cmd.Env = way, files, &out, &said, []string{}
		in, err := cmd.StdinPipe()
		if err != nil {
			return err
		}
		if refused = cmd.Start(); refused != nil {
			continue
		}
		if err := errors.Join(json.NewEncoder(in).Encode(o), cmd.Wait()); err != nil {
			r.Phases = append(r.Phases, Phase{Name: "etcd", Error: fmt.Sprintf("the copy has ended: %v: %.1000s%.1000s", err, &said, &out)})
			return ctx.Err()
		}
		var found Record
		err = json.Unmarshal(out.Bytes(), &found)
		r.Phases, r.Objects, r.Version, r.Memory = append(r.Phases, found.Phases...), found.Objects, found.Version, found.Memory
		return err
	}
	return errors.Join(i18n.Errorf("a drill needs a network namespace of its own: run it on Linux as root (for the agent: docs/DRILL.md)"), refused)
}
