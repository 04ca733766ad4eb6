package fault

import (
	"context"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
)

// wipeDataDir simulates a failed disk that was replaced with an empty one.
func wipeDataDir() Fault {
	return Fault{
		Name:         "wipe-data-dir",
		Description:  "empty etcd's data directory and kill etcd; its supervisor restarts it without data",
		Options:      []Option{{"dir", etcdDir, "the directory"}},
		K3sDefaults:  map[string]string{"dir": k3s.EtcdDir},
		Irreversible: "the data is gone; recover the member",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			return nil, whileFrozen(ctx, m, s.etcdProcess(), func() error {
				dir := s.root(m, s.Options["dir"])
				entries, err := os.ReadDir(dir)
				if err != nil {
					return err
				}
				for _, e := range entries {
					if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}
