package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// result is the exit code and output of one salvor command.
type result struct {
	code     int
	out, err string
}

// salvor runs the binary with the lab's configuration and --verbose.
func (l *lab) salvor(args ...string) result {
	l.t.Helper()
	return l.brief(append([]string{"--verbose"}, args...)...)
}

// brief is like salvor, with the default output.
func (l *lab) brief(args ...string) result {
	l.t.Helper()
	cmd, out, errs := child.Command(l.t, program, append([]string{"--config", l.salvorYAML(), "--cases", l.cases()}, args...)...)
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		l.t.Fatal(err)
	}
	return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}

// want checks the exit code, and that stdout or stderr contains each phrase.
func (r result) want(t *testing.T, code int, phrases ...string) {
	t.Helper()
	if r.code != code {
		t.Fatalf("exit %d, want %d\n%s\n%s", r.code, code, r.out, r.err)
	}
	flat := strings.Join(strings.Fields(r.out+"\n"+r.err), " ")
	for _, p := range phrases {
		if !strings.Contains(flat, p) {
			t.Errorf("output does not contain %q:\n%s\n%s", p, r.out, r.err)
		}
	}
}

// diagnosis is the part of `salvor diagnose -o json` that the tests use.
type diagnosis struct {
	Scenario string
	Next     string
	Level    struct{ Availability, Data string }
	Members  []struct{ Name, State string }
	Findings []struct{ Code, Severity, Subject string }
}

// unhurried returns the flags for a diagnosis whose speed is not under test. With --hash,
// the members' hashes may take the whole budget instead of five seconds together.
func unhurried() []string { return []string{"--budget", wait.StallLimit.String(), "--hash"} }

func (l *lab) diagnose(flags ...string) diagnosis {
	l.t.Helper()
	r := l.salvor(append([]string{"diagnose", "-o", "json"}, flags...)...)
	var d diagnosis
	if err := json.Unmarshal([]byte(r.out), &d); err != nil {
		l.t.Fatalf("exit %d, %v\n%s\n%s", r.code, err, r.out, r.err)
	}
	return d
}

func (d diagnosis) state(member string) string {
	for _, m := range d.Members {
		if m.Name == member {
			return m.State
		}
	}
	return ""
}

// lastCase returns the newest case directory.
func (l *lab) lastCase() string {
	l.t.Helper()
	entries, err := os.ReadDir(l.cases())
	must(l.t, err)
	newest, at := "", time.Time{}
	for _, e := range entries {
		info, err := e.Info()
		must(l.t, err)
		if info.ModTime().After(at) {
			newest, at = filepath.Join(l.cases(), e.Name()), info.ModTime()
		}
	}
	if newest == "" {
		l.t.Fatal("there is no case")
	}
	return newest
}

// tree maps every path below the roots to its digest, or to a marker for a directory or link. A
// missing root is recorded as "absent".
func tree(t *testing.T, roots ...string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, root := range roots {
		if _, err := os.Lstat(root); errors.Is(err, fs.ErrNotExist) {
			out[root] = "absent"
			continue
		}
		must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			switch {
			case e.IsDir():
				out[path] = "directory"
			case e.Type()&fs.ModeSymlink != 0:
				to, err := os.Readlink(path)
				out[path] = "link to " + to
				return err
			default:
				sum, err := digest(path)
				out[path] = sum
				return err
			}
			return nil
		}))
	}
	return out
}

// digest hashes a file's size and data. It skips holes, which make up most of a WAL file.
func digest(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return "", err
	}
	const seekData, seekHole = 3, 4
	h := sha256.New()
	fmt.Fprintf(h, "%d bytes", size)
	for at := int64(0); at < size; {
		data, err := f.Seek(at, seekData)
		if errors.Is(err, syscall.ENXIO) {
			break // the rest of the file is a hole
		}
		if err != nil {
			return "", err
		}
		if at, err = f.Seek(data, seekHole); err != nil {
			return "", err
		}
		fmt.Fprintf(h, " at %d:", data)
		if _, err := io.Copy(h, io.NewSectionReader(f, data, at-data)); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:8]), nil
}

// wantUnchanged checks that two trees are identical.
func wantUnchanged(t *testing.T, before, after map[string]string) {
	t.Helper()
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("files have changed (-before +after):\n%s", diff)
	}
}

// dataRoots returns the directories that contain the members' data and the snapshots.
func (l *lab) dataRoots() []string {
	out := []string{l.snapshots()}
	for _, n := range l.nodes {
		out = append(out, filepath.Dir(n.dataDir))
	}
	return out
}

// dataTree returns the tree of all data. It omits files that may change: Salvor's state directories,
// and the members' logs and configuration.
func (l *lab) dataTree() map[string]string {
	all := tree(l.t, l.dataRoots()...)
	for path := range all {
		for _, n := range l.nodes {
			if path == n.log || path == n.file || path == n.stateDir || strings.HasPrefix(path, n.stateDir+"/") {
				delete(all, path)
			}
		}
	}
	return all
}
