package machine

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/lab/proc"
)

// SaveDisk kills a machine and copies its disk image to a file. The copy has
// no logs and no state of containers, so that it boots with a fresh containerd store.
func (s Site) SaveDisk(ctx context.Context, m Machine, file string) error {
	if err := kill(ctx, m); err != nil {
		return err
	}
	for _, pattern := range []string{"var/lib/cni/*", "var/log/pods/*", "var/log/containers/*", "var/log/journal/*"} {
		paths, _ := filepath.Glob(filepath.Join(s.Root(m), pattern)) // the patterns are valid
		for _, path := range paths {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	if err := s.detachDisk(ctx, m); err != nil {
		return fmt.Errorf("save disk of %s: %w", m.Name, err)
	}
	return copySparse(ctx, s.Image(m), file)
}

// Restore is Make with a disk that SaveDisk has written.
func (s Site) Restore(ctx context.Context, m Machine, root, store, file string) error {
	if err := os.MkdirAll(s.machineDir(m), 0o755); err != nil {
		return err
	}
	if err := copySparse(ctx, file, s.Image(m)); err != nil {
		return err
	}
	return s.assemble(ctx, m, root, store)
}

func copySparse(ctx context.Context, from, to string) error {
	return proc.Run(ctx, "cp", "--reflink=auto", "--sparse=always", from, to)
}
