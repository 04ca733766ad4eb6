package execute

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

type eraseKeys struct{ action.EraseKeys }

func (a eraseKeys) done(_ context.Context, env Env) (action.State, any, error) {
	if files, err := a.files(env); len(files) > 0 || err != nil {
		return action.No, nil, err
	}
	return action.Yes, nil, nil
}

func (a eraseKeys) do(_ context.Context, env Env, _ Progress) (any, error) {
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
func (a eraseKeys) files(env Env) (all []string, err error) {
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
