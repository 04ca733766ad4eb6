package snapshots

import (
	"context"
	"os"
	"path/filepath"
	"sort"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)

// TimedOutLocations returns the facts for snapshot locations that could not be read in time.
func (h Host) TimedOutLocations() []cluster.BackupPlace {
	var out []cluster.BackupPlace
	for _, p := range h.Config.Snapshots {
		if p.Host == h.Name {
			out = append(out, cluster.BackupPlace{Path: p.Path, Files: probe.TimedOut[int](), Parts: probe.TimedOut[[]string]()})
		}
	}
	return out
}

// Locations reports what each configured snapshot location contains.
func (h Host) Locations(ctx context.Context) []cluster.BackupPlace {
	var out []cluster.BackupPlace
	for _, p := range h.Config.Snapshots {
		if p.Host != h.Name {
			continue
		}
		b := cluster.BackupPlace{Path: p.Path, Parts: cluster.Unknown[[]string]("not a readable directory")}
		info, err := os.Stat(filepath.Join(h.Root, p.Path))
		switch {
		case err != nil:
			b.Files = probe.Inaccessible[int](filepath.Join(h.Root, p.Path), err)
		case !info.IsDir():
			b.Files = cluster.Is(1)
		default:
			if _, err := os.ReadDir(filepath.Join(h.Root, p.Path)); err != nil {
				b.Files = cluster.Unknown[int]("%v", err)
			} else {
				b.Files = cluster.Is(len(regularFiles(filepath.Join(h.Root, p.Path))))
				b.Parts = probe.Value(ctx, func() ([]string, error) { return parts(ctx, filepath.Join(h.Root, p.Path)) })
			}
		}
		out = append(out, b)
	}
	return out
}

// regularFiles returns path itself or, for a directory, its sorted regular files except *.part.
func regularFiles(path string) []string {
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	if !info.IsDir() {
		return []string{path}
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil
	}
	var out []string
	for _, e := range entries {
		if e.Type().IsRegular() && filepath.Ext(e.Name()) != ".part" {
			out = append(out, filepath.Join(path, e.Name()))
		}
	}
	sort.Strings(out)
	return out
}
