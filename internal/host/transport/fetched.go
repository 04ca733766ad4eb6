package transport

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Hold describes what is about to be copied to a host for a case.
type Hold struct {
	// Dir is the name of the case's directory in cluster.FetchedDir.
	Dir string `json:"dir"`
	// Snapshot is true for a snapshot. It replaces the one that the host keeps for a saved plan.
	Snapshot bool `json:"snapshot,omitempty"`
	// If that one has the checksum SHA256, it is moved to the file Name in Dir. Both may be empty.
	Name   string `json:"name,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
}

// Hold creates a directory for a case's files on the host. They are secret, so the host removes them when
// this connection ends for any reason, unless Keep is called. reused is true if the file is already there.
func (c *Client) Hold(ctx context.Context, h Hold) (reused bool, err error) {
	var r holdResult
	err = c.Call(ctx, methodHold, h, &r, nil)
	return r.Reused, err
}

// Keep makes a directory of Hold outlast the connection. With forSavedPlan, a directory with a snapshot
// lasts only until another snapshot is copied to the host, unless its case has started by then.
func (c *Client) Keep(ctx context.Context, dir string, forSavedPlan bool) error {
	return c.Call(ctx, methodKeep, keepParams{dir, forSavedPlan}, nil, nil)
}

type (
	holdResult struct {
		Reused bool `json:"reused"`
	}
	keepParams struct {
		Dir          string `json:"dir"`
		ForSavedPlan bool   `json:"forSavedPlan"`
	}
)

// savedMark is the file that marks a directory as kept for a saved plan.
const savedMark = ".salvor-saved-plan"

// fetchedDirs are the directories that one connection holds.
type fetchedDirs struct {
	stateDir string

	mu      sync.Mutex
	removes []func() error
}

func (f *fetchedDirs) path(names ...string) string {
	return filepath.Join(f.stateDir, cluster.FetchedDir, filepath.Join(names...))
}

func (f *fetchedDirs) hold(_ context.Context, h Hold) (any, error) {
	if err := ValidName(h.Dir); err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	durable.SweepIn(f.path())
	remove, err := durable.MakeTempDirAt(f.path(h.Dir))
	if err == nil {
		f.removes = append(f.removes, remove)
	} else if !errors.Is(err, fs.ErrExist) { // an existing one is already held or kept
		return nil, err
	}
	if !h.Snapshot {
		return holdResult{}, nil
	}
	var r holdResult
	for _, saved := range f.savedPlans() {
		if saved == h.Dir {
			continue
		}
		r.Reused = r.Reused || f.reuse(saved, h)
		if err := os.RemoveAll(f.path(saved)); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// savedPlans returns the directories that are kept for a plan that has not started.
func (f *fetchedDirs) savedPlans() (names []string) {
	entries, _ := os.ReadDir(f.path()) // hold has just created it
	for _, e := range entries {
		_, markErr := os.Lstat(f.path(e.Name(), savedMark))
		_, mirrorErr := os.Lstat(filepath.Join(CasesDir(f.stateDir), e.Name()))
		if markErr == nil && errors.Is(mirrorErr, fs.ErrNotExist) {
			names = append(names, e.Name())
		}
	}
	return names
}

// reuse moves the snapshot that h describes out of a saved plan's directory, if it is there and intact.
func (f *fetchedDirs) reuse(saved string, h Hold) bool {
	from, to := f.path(saved, h.Name), f.path(h.Dir, h.Name)
	if ValidName(h.Name) != nil || !hasSHA256(from, h.SHA256) || os.Rename(from, to) != nil {
		return false
	}
	_ = os.Rename(checksum.Path(from), checksum.Path(to)) // only a cache
	return true
}

func hasSHA256(path, want string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return err == nil && hexSum(sum) == want
}

func (f *fetchedDirs) keep(_ context.Context, p keepParams) (any, error) {
	if err := ValidName(p.Dir); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(f.path(p.Dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &Failure{Code: codeOf(err), Hint: i18n.Textf("nothing was changed: run the same command again"),
			Err: i18n.Errorf("the files in %s were removed when the connection broke", f.path(p.Dir))}
	}
	if err != nil || len(entries) == 1 && strings.HasPrefix(entries[0].Name(), ".") { // nothing was copied
		return nil, err
	}
	hasSnapshot := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), ".db") })
	if p.ForSavedPlan && hasSnapshot {
		err = os.WriteFile(f.path(p.Dir, savedMark), nil, 0o600)
	} else if err = os.Remove(f.path(p.Dir, savedMark)); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err != nil {
		return nil, err
	}
	return nil, durable.KeepTempDir(f.path(p.Dir))
}

// release removes the directories that were not kept.
func (f *fetchedDirs) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, remove := range f.removes {
		_ = remove() // the next sweep retries
	}
	f.removes = nil
}
