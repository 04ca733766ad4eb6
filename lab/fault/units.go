package fault

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

func unitOption() []Option {
	return []Option{{"unit", "", "a unit, such as containerd (default: kubelet, etcd or k3s, depending on the layout)"}}
}

// unit returns the unit that the option names, or else the one that supervises etcd.
func (s *Env) unit(m machine.Machine) string {
	switch {
	case s.Options["unit"] != "":
		return s.Options["unit"]
	case s.Lab.Layout == state.K3s:
		return strings.TrimSuffix(k3s.Unit(m), ".service")
	case s.Lab.Layout == "external":
		return "etcd"
	}
	return "kubelet"
}

// stopUnit stops a systemd unit.
func stopUnit() Fault {
	return Fault{
		Name:        "stop-unit",
		Description: "stop a systemd unit",
		Options:     unitOption(),
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			unit := s.unit(m)
			_, err := machine.Exec(ctx, m, "systemctl", "stop", unit)
			return map[string]string{"unit": unit}, err
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			_, err := machine.Exec(ctx, m, "systemctl", "start", "--no-block", notes["unit"])
			return err
		},
	}
}

// maskUnit stops a unit and makes it impossible to start.
func maskUnit() Fault {
	aside := func(s *Env, m machine.Machine, unit string) (file, saved string) {
		file = s.root(m, filepath.Join("etc/systemd/system", unit+".service"))
		return file, s.root(m, filepath.Join("etc/systemd", unit+".service.lab"))
	}
	return Fault{
		Name:        "mask-unit",
		Description: "stop a systemd unit and mask it",
		Options:     unitOption(),
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			unit := s.unit(m)
			file, saved := aside(s, m, unit)
			enabled, _ := machine.Exec(ctx, m, "systemctl", "is-enabled", unit)
			notes := map[string]string{"unit": unit, "enabled": strings.TrimSpace(enabled)}
			// systemd cannot mask a unit whose file is in /etc, so move the file away.
			if info, err := os.Lstat(file); err == nil && info.Mode().IsRegular() {
				if err := os.Rename(file, saved); err != nil {
					return nil, err
				}
			}
			if _, err := machine.Exec(ctx, m, "systemctl", "stop", unit); err != nil {
				return notes, err
			}
			_, err := machine.Exec(ctx, m, "systemctl", "mask", unit)
			return notes, err
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, notes map[string]string) error {
			unit := notes["unit"]
			if _, err := machine.Exec(ctx, m, "systemctl", "unmask", unit); err != nil {
				return err
			}
			file, saved := aside(s, m, unit)
			if _, err := os.Stat(saved); err == nil {
				if err := os.Rename(saved, file); err != nil {
					return err
				}
				if _, err := machine.Exec(ctx, m, "systemctl", "daemon-reload"); err != nil {
					return err
				}
			}
			if notes["enabled"] == "enabled" { // masking has disabled the unit
				if _, err := machine.Exec(ctx, m, "systemctl", "enable", unit); err != nil {
					return err
				}
			}
			_, err := machine.Exec(ctx, m, "systemctl", "start", "--no-block", unit)
			return err
		},
	}
}
