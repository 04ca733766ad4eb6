package fault

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/machine"
)

// takeRights runs etcd as a user that does not own its files.
func takeRights() Fault {
	return Fault{
		Name:        "take-rights",
		Description: "run etcd as the user nobody, which is not permitted to read its data",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			if s.Lab.Layout != "external" {
				return s.edit(m, s.root(m, filepath.Join(manifests, "etcd.yaml")), func(text string) string {
					return strings.Replace(text, "\n  securityContext:\n", "\n  securityContext:\n    runAsUser: 65534\n", 1) // kubeadm's pods always have a securityContext
				})
			}
			dropIn := s.root(m, "etc/systemd/system/etcd.service.d/lab.conf")
			notes := map[string]string{"dropIn": dropIn}
			if err := os.MkdirAll(filepath.Dir(dropIn), 0o755); err != nil {
				return nil, err
			}
			if err := os.WriteFile(dropIn, []byte("[Service]\nUser=nobody\n"), 0o644); err != nil {
				return notes, err
			}
			return notes, restartUnit(ctx, m, "etcd")
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			if notes["dropIn"] == "" {
				return restoreFile(notes["kept"], notes["path"])
			}
			if err := os.RemoveAll(filepath.Dir(notes["dropIn"])); err != nil {
				return err
			}
			return restartUnit(ctx, m, "etcd")
		},
	}
}

// restartUnit reloads systemd's configuration and restarts a unit.
func restartUnit(ctx context.Context, m machine.Machine, unit string) error {
	if _, err := machine.Exec(ctx, m, "systemctl", "daemon-reload"); err != nil {
		return err
	}
	_, err := machine.Exec(ctx, m, "systemctl", "restart", "--no-block", unit)
	return err
}

// badSetting puts an invalid value into etcd's environment file.
func badSetting() Fault {
	return Fault{
		Name:        "bad-setting",
		Description: "put an invalid value into etcd's environment file and restart etcd",
		Options:     []Option{{"line", "ETCD_HEARTBEAT_INTERVAL=250ms", "the line that replaces the existing one for that variable"}},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			name, _, _ := strings.Cut(s.Options["line"], "=")
			notes, err := s.edit(m, s.root(m, "etc/etcd.env"), func(text string) string {
				var out []string
				for _, line := range strings.Split(text, "\n") {
					if strings.HasPrefix(line, name+"=") {
						line = s.Options["line"]
					}
					out = append(out, line)
				}
				return strings.Join(out, "\n")
			})
			if err != nil {
				return notes, err
			}
			return notes, restartUnit(ctx, m, "etcd")
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			if err := restoreFile(notes["kept"], notes["path"]); err != nil {
				return err
			}
			return restartUnit(ctx, m, "etcd")
		},
	}
}
