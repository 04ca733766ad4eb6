package fault

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/salvor-project/salvor/lab/machine"
)

// hideDataDir simulates a volume that was not mounted, so etcd starts on the empty mount point.
func hideDataDir() Fault {
	const volume = "/srv/etcd-volume"
	line := func(s *Env) string { return volume + " " + s.dataDir() + " none bind,nofail 0 0\n" }
	return Fault{
		Name:        "hide-data-dir",
		Description: "make etcd's data dir an unmounted volume that is listed in fstab, and kill etcd; it restarts on the empty mount point",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			dir, fstab := s.root(m, s.dataDir()), s.root(m, "etc/fstab")
			table, err := os.ReadFile(fstab)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			return map[string]string{}, whileFrozen(ctx, m, s.etcdProcess(), func() error {
				if err := os.Rename(dir, s.root(m, volume)); err != nil {
					return err
				}
				return errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(fstab, append(table, line(s)...), 0o644))
			})
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, _ map[string]string) error {
			dir, fstab := s.root(m, s.dataDir()), s.root(m, "etc/fstab")
			table, err := os.ReadFile(fstab)
			if err != nil {
				return err
			}
			return whileFrozen(ctx, m, s.etcdProcess(), func() error {
				if err := os.RemoveAll(dir); err != nil {
					return err
				}
				return errors.Join(os.Rename(s.root(m, volume), dir), os.WriteFile(fstab, []byte(strings.ReplaceAll(string(table), line(s), "")), 0o644))
			})
		},
	}
}
