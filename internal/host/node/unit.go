package node

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// UnitName completes a unit's name as systemctl does.
func UnitName(name string) string {
	if strings.Contains(filepath.Ext(name), ".service") {
		return name
	}
	return name + ".service"
}

// Unit is what systemd says of a service.
type Unit struct {
	// Name is complete.
	Name string
	// Load, Active, Sub and Result are systemd's own words for how it stands.
	Load, Active, Sub, Result string
	MainPID                   int
	// File and DropIns are what describes it, EnvFiles what gives it more environment.
	File     string
	DropIns  []string
	EnvFiles []string
	// Environment and Dir are those of its process; exec is the property ExecStart.
	Environment, Dir, exec string
}

// AskUnit asks systemd for a unit.
func AskUnit(ctx context.Context, name string) (Unit, error) {
	out, err := show(ctx, name, "LoadState,ActiveState,SubState,Result,MainPID,ExecStart,Environment,EnvironmentFiles,WorkingDirectory,FragmentPath,DropInPaths")
	if err != nil {
		return Unit{}, err
	}
	u := parseUnit(out)
	u.Name = UnitName(name)
	return u, nil
}

// show gives properties of a unit, one a line.
func show(ctx context.Context, name, properties string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--no-pager", "--property="+properties, UnitName(name)).Output()
	if err != nil {
		var ended *exec.ExitError
		if errors.As(err, &ended) && len(ended.Stderr) > 0 {
			err = errors.New(strings.TrimSpace(string(ended.Stderr)))
		}
		return "", i18n.Errorf("systemctl show %s: %w", UnitName(name), err)
	}
	return string(out), nil
}

func parseUnit(out string) Unit {
	var u Unit
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		switch key {
		case "LoadState":
			u.Load = value
		case "ActiveState":
			u.Active = value
		case "SubState":
			u.Sub = value
		case "Result":
			u.Result = value
		case "MainPID":
			u.MainPID, _ = strconv.Atoi(value)
		case "ExecStart":
			u.exec += value + "\n"
		case "Environment":
			u.Environment = value
		case "EnvironmentFiles":
			if path, _, _ := strings.Cut(value, " (ignore_errors="); filepath.IsAbs(path) {
				u.EnvFiles = append(u.EnvFiles, path)
			}
		case "WorkingDirectory":
			u.Dir = strings.TrimPrefix(value, "!")
		case "FragmentPath":
			u.File = value
		case "DropInPaths":
			u.DropIns = strings.Fields(value)
		}
	}
	return u
}

// Argv is the unit's command as systemd tells it: the arguments joined by blanks, without
// quotes ({ path=/usr/bin/etcd ; argv[]=/usr/bin/etcd --name a ; ignore_errors=no ; … }).
// etcd's flags hold none.
func (u Unit) Argv() ([]string, error) {
	_, after, ok := strings.Cut(u.exec, "argv[]=")
	if !ok {
		return nil, i18n.Errorf("systemd does not say how the unit starts etcd")
	}
	if strings.Contains(after, "argv[]=") {
		return nil, i18n.Errorf("the unit has more than one ExecStart")
	}
	line, _, ok := strings.Cut(after, " ; ")
	if !ok {
		return nil, i18n.Errorf("systemd describes the unit's command in a form that is not understood: %.200q", u.exec)
	}
	return strings.Fields(line), nil
}

// The files by which Salvor starts a unit once with other settings. They lie in RunUnits,
// which a restart of the machine empties.
const (
	RunUnits = "/run/systemd/system"
	OnceConf = "90-salvor.conf"
	OnceEnv  = "90-salvor.env"
)

// Overridden tells that the settings for one start of the member's unit are still there:
// whoever wrote them was killed before it could take them away.
func Overridden(m cluster.Member) bool {
	return m.Run.Systemd != "" && exists(filepath.Join(RunUnits, UnitName(m.Run.Systemd)+".d", OnceConf))
}

// HasSystemd is sd_booted(3).
func HasSystemd() bool { return exists(RunUnits) }
