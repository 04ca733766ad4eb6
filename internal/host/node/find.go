package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// process is one entry of the process table; what costs more to learn is
// asked for by its number when it is needed.
type process struct {
	pid, parent int
	since       time.Time
	// command is empty for a kernel thread.
	command []string
}

// fileID names a file whatever path leads to it.
type fileID struct{ dev, ino uint64 }

// Find tells whether a process runs the member, whoever started it: one that
// holds files in <data dir>/member open for writing, or else one whose command
// line or environment names exactly this data dir, or that is the member's own
// command and not a neighbour's. It changes nothing. If another user's etcd may be
// using the data dir and its open files cannot be read, Find returns an error.
func Find(ctx context.Context, m cluster.Member) (cluster.ProcessFacts, error) {
	facts, err := Process(m)
	if m.Run.Systemd == "" {
		return facts, err
	}
	unit, uerr := AskUnit(ctx, m.Run.Systemd)
	if err != nil || uerr != nil {
		return facts, errors.Join(err, uerr)
	}
	facts.Unit = unit.Active
	return facts, nil
}

// Process is Find by the process table alone.
func Process(m cluster.Member) (cluster.ProcessFacts, error) {
	all, err := Processes(m)
	if err != nil || len(all) == 0 {
		return cluster.ProcessFacts{}, err
	}
	return all[0], nil
}

// Processes gives every process of the member, the one that counts first; there
// is more than one where a wrapper is called like the member.
func Processes(m cluster.Member) ([]cluster.ProcessFacts, error) {
	table, err := processes()
	if err != nil {
		return nil, i18n.Errorf("find process of %s: %w", m.Name, err)
	}
	matched, err := newMarks(m).match(table)
	if err != nil {
		return nil, i18n.Errorf("find process of %s: %w", m.Name, err)
	}
	var all []cluster.ProcessFacts
	for _, p := range matched {
		all = append(all, cluster.ProcessFacts{Running: true, PID: p.pid, Since: p.since, Command: p.command})
	}
	return all, nil
}

// marks are what a member's process can be known by.
type marks struct {
	member cluster.Member
	// dirs are the data dir as configured and as the kernel names it.
	dirs []string
	// db is the db file, for a process that sees it under another path: in a
	// container, or after a folder above it was renamed.
	db      fileID
	command []string
	// env is what of the command's environment tells it from its like.
	env []string
}

func newMarks(m cluster.Member) marks {
	k := marks{member: m, dirs: []string{filepath.Clean(m.DataDir)}}
	if real := Resolve(m.DataDir); real != k.dirs[0] {
		k.dirs = append(k.dirs, real)
	}
	k.db, _ = identify(filepath.Join(m.DataDir, "member", "snap", "db"))
	if m.Run.Process != nil {
		k.command, _ = cmdline.Without(m.Run.Process.Command, cmdline.Joins)
		k.env = slices.DeleteFunc(slices.Clone(m.Run.Process.Env), func(e string) bool {
			return !strings.HasPrefix(e, "ETCD_NAME=") && !strings.HasPrefix(e, "ETCD_DATA_DIR=/") && !strings.HasPrefix(e, "ETCD_CONFIG_FILE=/")
		})
	}
	return k
}

// Resolve follows symbolic links in the part of a path that exists.
func Resolve(path string) string {
	path = filepath.Clean(path)
	rest := ""
	for p := path; ; p = filepath.Dir(p) {
		if real, err := filepath.EvalSymlinks(p); err == nil {
			return filepath.Join(real, rest)
		}
		if p == filepath.Dir(p) {
			return path
		}
		rest = filepath.Join(filepath.Base(p), rest)
	}
}

// match finds the member's processes: who writes its files before who only
// looks like it.
func (k marks) match(table []process) ([]process, error) {
	var holders, named, hidden []process
	for _, p := range table {
		writes, err := writesAny(p.pid, k.holds)
		switch {
		case writes:
			holders = append(holders, p)
		case k.named(p):
			named = append(named, p)
		case err != nil && len(p.command) > 0 && filepath.Base(p.command[0]) == "etcd":
			hidden = append(hidden, p)
		}
	}
	all := append(holders, named...)
	if len(all) > 0 || len(hidden) == 0 {
		return all, nil
	}
	unused := unusedByOthers(k.member, os.Geteuid())
	hidden = slices.DeleteFunc(hidden, func(p process) bool {
		// Another user's etcd is not the member if the member's files and ports are unused.
		unrelated := unused && ofAnotherUser(p.pid) && !mayServeFromContainer(p.pid, k.member)
		return unrelated || exiting(p.pid)
	})
	if len(hidden) > 0 {
		return nil, i18n.Errorf("process %d is an etcd whose files may not be looked at (%w): run salvor as root or as its user", hidden[0].pid, fs.ErrPermission)
	}
	return nil, nil
}

// holds tells whether a path that a process has open is the member's. The
// folder "member" ends the comparison, so that /var/lib/etcd is not taken for
// /var/lib/etcd-2. Only what may be the db is looked at more closely.
func (k marks) holds(path string, id func() (fileID, error)) bool {
	for _, d := range k.dirs {
		if strings.HasPrefix(path, filepath.Join(d, "member")+"/") {
			return true
		}
	}
	if k.db.ino == 0 || filepath.Base(path) != "db" {
		return false
	}
	f, err := id()
	return err == nil && f == k.db
}

// notMembers are programs that name a data dir without being a member.
func notMembers() []string {
	return []string{"etcdutl", "etcdctl", "sudo", "su", "env", "nohup", "setsid", "timeout", "strace", "runuser", "setpriv", "sh", "bash", "dash"}
}

// named tells whether a process is called as the member would be.
func (k marks) named(p process) bool {
	if len(p.command) == 0 || slices.Contains(notMembers(), filepath.Base(p.command[0])) {
		return false
	}
	if len(p.command) > 1 && p.command[1] == "snapshot" {
		return false // a restore by salvor itself takes --data-dir too
	}
	if k.commands(p) {
		return true
	}
	dir, ok := cmdline.Flags(p.command[1:])["data-dir"]
	if !ok && filepath.Base(p.command[0]) == "etcd" { // many a script sources etcd's environment
		dir, ok = environment(p.pid, "ETCD_DATA_DIR")
	}
	if !ok {
		return false
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(workingDir(p.pid), dir)
	}
	return slices.Contains(k.dirs, filepath.Clean(dir)) || slices.Contains(k.dirs, Resolve(dir))
}

// commands tells whether a process has the member's own command. Neighbours may have that too,
// and differ by their environment, their working folder, or only by the data that they hold.
func (k marks) commands(p process) bool {
	if own, _ := cmdline.Without(p.command, cmdline.Joins); len(k.command) == 0 || !slices.Equal(own, k.command) {
		return false
	}
	if flags := cmdline.Flags(k.command[1:]); filepath.IsAbs(flags["data-dir"]) || filepath.IsAbs(flags["config-file"]) {
		return true
	}
	for _, e := range k.env {
		name, want, _ := strings.Cut(e, "=")
		if has, _ := environment(p.pid, name); has != want {
			return false
		}
	}
	others, _ := writesAny(p.pid, func(path string, _ func() (fileID, error)) bool { return strings.HasSuffix(path, "/member/snap/db") })
	return len(k.env) > 0 || !others
}

// Alive tells whether a process that was found still is the same one.
func Alive(f cluster.ProcessFacts) bool { return alive(f.PID, f.Since) }

// StartOf tells when a process of this machine was started; zero when there is none.
func StartOf(pid int) time.Time { return startOf(pid) }

// Parent describes the parent of a process, for people.
func Parent(pid int) string {
	table, err := processes()
	if err != nil {
		return "an unknown process"
	}
	parent := 0
	for _, p := range table {
		if p.pid == pid {
			parent = p.parent
		}
	}
	if parent == os.Getpid() {
		return fmt.Sprintf("process %d (this one)", parent)
	}
	for _, p := range table {
		if p.pid == parent {
			return fmt.Sprintf("process %d (%s)", parent, cut(strings.Join(p.command, " "), 200))
		}
	}
	return fmt.Sprintf("process %d", parent)
}
