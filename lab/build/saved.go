package build

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// SavedLab returns the directory that holds the saved clean state of the lab with
// the given name. If there is none, save is called to write one into a new directory.
//
// A saved state is replaced when inputs or the code that installs a cluster have
// changed, and once a month, so that its certificates are never close to expiry.
func (b *Builder) SavedLab(ctx context.Context, name string, inputs []string, save func(ctx context.Context, dir string) error) (string, error) {
	sources, err := b.installerSources()
	if err != nil {
		return "", err
	}
	parent := filepath.Join(b.Cache, "lab", "saved", name)
	path := filepath.Join(parent, key(key(inputs...), key(sources...), time.Now().UTC().Format("2006-01")))
	err = b.once(ctx, path, "a clean cluster to reset to", func(ctx context.Context, part string) error {
		outdated, _ := filepath.Glob(filepath.Join(parent, "[0-9a-f]*")) // the pattern is valid
		for _, dir := range outdated {
			if err := os.RemoveAll(dir); err != nil {
				return err
			}
		}
		if err := os.Mkdir(part, 0o700); err != nil {
			return err
		}
		return save(ctx, part)
	})
	return path, err
}

// installerSources returns the Go source files that decide what is on a machine's disk.
func (b *Builder) installerSources() ([]string, error) {
	var sources []string
	for _, dir := range []string{"layout", "machine", "sign"} {
		err := filepath.WalkDir(filepath.Join(b.Tree, "lab", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") {
				return err
			}
			text, err := os.ReadFile(path)
			sources = append(sources, string(text))
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return sources, nil
}
