package action

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// KindEraseKeys is the Kind of EraseKeys.
const KindEraseKeys Kind = "erase-keys"

// EraseKeys deletes keys of the agent, and the copies of them that cases have left on the host.
type EraseKeys struct {
	// Paths lists the keys.
	Paths []string `json:"paths"`
	// OnlyCopies is true if the files themselves stay, because an earlier step has emptied them.
	OnlyCopies bool `json:"onlyCopies,omitempty"`
}

// Kind implements Action.
func (EraseKeys) Kind() Kind { return KindEraseKeys }

// Risk implements Action.
func (EraseKeys) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (EraseKeys) Traits() Traits { return Traits{} }

// Text implements Action.
func (a EraseKeys) Text() i18n.Text {
	var names []string
	for _, path := range a.Paths {
		names = append(names, filepath.Base(path))
	}
	return i18n.New("action.erase-keys", "Delete all copies of %s", strings.Join(names, ", "))
}

func (a EraseKeys) done(_ context.Context, env Env) (State, any, error) {
	if files, err := a.files(env); len(files) > 0 || err != nil {
		return No, nil, err
	}
	return Yes, nil, nil
}

func (a EraseKeys) do(_ context.Context, env Env, _ Progress) (any, error) {
	files, err := a.files(env)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if err := durable.SyncDir(filepath.Dir(file)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// files returns the existing files to delete. Each precedes the one by which it was found, so that a
// resume finds the rest.
func (a EraseKeys) files(env Env) (all []string, err error) {
	h, _ := env.Config.Host(env.Host)
	for _, path := range a.Paths {
		current, _ := os.ReadFile(path) // it may be gone
		versions := inEachCase(filepath.Join(h.StatePath(), "replaced"), path)
		if !a.OnlyCopies {
			versions = append(versions, path)
		}
		for _, version := range versions {
			data, err := os.ReadFile(version)
			// An earlier passphrase may be the only key to earlier backups.
			isEarlierPassphrase := filepath.Base(path) == agentsetup.PassphraseName && !bytes.Equal(data, current)
			switch {
			case errors.Is(err, fs.ErrNotExist):
			case err != nil:
				return nil, err
			case !isEarlierPassphrase:
				all = append(append(all, inEachCase(h.FetchedPath(), hostfiles.Digest(data))...), version)
			}
		}
	}
	return all, nil
}

// inEachCase returns the files that exist at the path name below the subdirectories of dir.
func inEachCase(dir, name string) (paths []string) {
	cases, _ := os.ReadDir(dir) // there may be none
	for _, c := range cases {
		path := filepath.Join(dir, c.Name(), name)
		if _, err := os.Lstat(path); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}
