package agentsetup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Facts describes the agent on a host. It contains secrets.
type Facts struct {
	// Files has the configuration, the keys and the unit, by path.
	Files map[string]bundle.File `json:"files"`
	// NewBinary is the running binary, if the installed one is missing or differs from it.
	NewBinary *hostfiles.Entry `json:"newBinary,omitempty"`
	// Removable lists the files that `salvor protect` has installed.
	Removable []string `json:"removable,omitempty"`
	Status
}

// Status is the state of the agent's service.
type Status struct {
	Running bool `json:"running"`
	Enabled bool `json:"enabled"`
	// Started is true if the agent is running and enabled, and no file has changed since a plan started
	// it. Verified is true if it has also passed all checks.
	Started  bool `json:"started"`
	Verified bool `json:"verified"`
}

// Inspect describes the agent on this host, which is h.
func Inspect(ctx context.Context, h cluster.Host) (f Facts, err error) {
	switch {
	case os.Geteuid() != 0:
		return f, i18n.WithHint(i18n.Errorf("installing the agent needs root"), "log in as root, or use sudo")
	case !node.HasSystemd():
		return f, i18n.WithHint(i18n.Errorf("the host does not run systemd"), "install the agents with the Helm chart instead")
	}
	if f, err = readFiles(installedFiles()); err != nil {
		return f, err
	}
	binary, err := RunningBinary()
	if err != nil {
		return f, err
	}
	if e := hostfiles.EntryOf(binary); e.Compare().Standing != hostfiles.Same {
		f.NewBinary = &e
	}
	f.Status, err = ReadStatus(ctx, h)
	return f, err
}

// InspectDir describes the files of an agent that has no unit. dir need not exist.
func InspectDir(dir string) (Facts, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Facts{}, err
	}
	var paths []string
	for _, e := range entries {
		paths = append(paths, filepath.Join(dir, e.Name()))
	}
	return readFiles(paths)
}

// readFiles returns facts with only Files and Removable.
func readFiles(paths []string) (f Facts, err error) {
	f.Files = map[string]bundle.File{}
	for _, path := range paths {
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
			continue
		}
		var data []byte
		if err == nil && path != Binary {
			data, err = os.ReadFile(path)
			f.Files[path] = bundle.File{Path: path, Mode: info.Mode().Perm(), Data: data}
		}
		if err != nil {
			return f, err
		}
		if path != UnitFile || bytes.HasPrefix(data, []byte(unitHeader)) {
			f.Removable = append(f.Removable, path)
		}
	}
	return f, nil
}

// RunningBinary returns this process's executable as the file to install.
func RunningBinary() (bundle.File, error) {
	data, err := os.ReadFile("/proc/self/exe")
	return bundle.File{Path: Binary, Mode: 0o755, Data: data}, err
}

// Environment returns the environment that the unit gives the agent.
func Environment() []string {
	text, _ := os.ReadFile(EnvFile) // the file is optional
	return append([]string{"HOME=/root", "PATH=" + os.Getenv("PATH")}, cmdline.EnvFile(string(text))...)
}

// The names of the files with which the agents decrypt backups. They have at most one of them.
const (
	KeyName        = "agent.key"
	PassphraseName = "passphrase"
)

// installedFiles returns the paths of the agent's files. Not all of them need exist.
func installedFiles() []string {
	paths, _ := filepath.Glob(cluster.AgentDir + "/[^.]*") // the pattern is valid
	return append(paths, Binary, UnitFile)
}

// ReadStatus returns the state of the agent's service on this host, which is h.
func ReadStatus(ctx context.Context, h cluster.Host) (Status, error) {
	u, err := node.ShowUnit(ctx, Unit)
	s := Status{Running: u.Active == "active" || u.Active == "activating", Enabled: u.Enabled}
	s.Started = u.Active == "active" && s.Enabled && Started.matches(h)
	s.Verified = s.Started && Verified.matches(h)
	return s, err
}

// Stamp is a file that holds the Fingerprint with which the agent reached a state. From the stamps,
// a later run sees what an interrupted one has left undone.
type Stamp string

// The stamps.
const (
	Started  Stamp = "agent.started"
	Verified Stamp = "agent.verified"
)

// Path returns the stamp's path on a host.
func (s Stamp) Path(h cluster.Host) string { return filepath.Join(h.StatePath(), string(s)) }

func (s Stamp) matches(h cluster.Host) bool {
	recorded, err := os.ReadFile(s.Path(h))
	return err == nil && bytes.Equal(recorded, Fingerprint())
}

// Time returns when the agent reached the state with its current files, if it has.
func (s Stamp) Time(h cluster.Host) (time.Time, bool) {
	info, err := os.Stat(s.Path(h))
	if err != nil || !s.matches(h) {
		return time.Time{}, false
	}
	return info.ModTime(), true
}

// Fingerprint identifies the current versions of the agent's files.
func Fingerprint() (text []byte) {
	for _, path := range installedFiles() {
		id, _ := durable.Identify(path) // zero for a missing file
		text = fmt.Appendln(text, path, id.Size, id.Modified)
	}
	return text
}
