package collect

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Fetched is a backup that was downloaded to a host for a case and is still stored there. It
// contains all of the cluster's secrets.
type Fetched struct {
	Case  string `json:"case"`
	Path  string `json:"path"`
	Bytes int64  `json:"bytes"`
}

// AllFetched lists the backups that were downloaded to this host, sorted by case name.
func AllFetched(h cluster.Host) ([]Fetched, error) {
	entries, err := os.ReadDir(h.FetchedPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, i18n.Errorf("list fetched backups: %w", err)
	}
	out := []Fetched{}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		f := Fetched{Case: e.Name(), Path: filepath.Join(h.FetchedPath(), e.Name())}
		files, err := os.ReadDir(f.Path)
		if err != nil {
			return nil, i18n.Errorf("list fetched backups: %w", err)
		}
		for _, x := range files {
			if info, err := x.Info(); err == nil { // ignore a file that was deleted in the meantime
				f.Bytes += info.Size()
			}
		}
		out = append(out, f)
	}
	return out, nil
}
