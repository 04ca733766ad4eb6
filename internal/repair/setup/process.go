package setup

import (
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// The suffixes of the settings that describe a unit's running process, which need not match the unit's files.
const (
	environmentSuffix = " environment"
	flagsSuffix       = " flags"
)

// IsEnvironment reports whether the item has the environment of a process, with one variable on each line.
func (i Item) IsEnvironment() bool {
	return !i.IsFile() && strings.HasSuffix(i.Name, environmentSuffix)
}

// IsOfProcess reports whether the item describes a running process.
func (i Item) IsOfProcess() bool {
	return i.IsEnvironment() || !i.IsFile() && strings.HasSuffix(i.Name, flagsSuffix)
}

// perRun matches the variables whose values systemd changes with each run.
var perRun = regexp.MustCompile(`^(INVOCATION_ID|JOURNAL_STREAM|SYSTEMD_EXEC_PID|MAINPID\w*|NOTIFY_SOCKET|(LISTEN|WATCHDOG|MEMORY_PRESSURE)_\w+)=`)

// publicVariable matches the variables whose values may be shown. Any other could contain anything.
var publicVariable = regexp.MustCompile(`(?i)^(\w*proxy|path|lang|tz|godebug|gomaxprocs|kube\w*_args)=`)

// PublicVariable returns what may be shown of a NAME=VALUE.
func PublicVariable(variable string) string {
	if name, _, found := strings.Cut(variable, "="); found && !publicVariable.MatchString(variable) {
		return name + "=…"
	}
	return string(redact.Secrets([]byte(variable)))
}

// process returns the flags and the environment of a unit's process. They are unknown while it has none.
func (h Host) process(p cluster.Program) []Item {
	if p.Unit == "" || p.Link == cluster.LinkEndpoint {
		return nil
	}
	process := proc.At(h.Path("/proc"), p.PID)
	item := func(suffix string, lines []string, err error) Item {
		return Item{Name: p.Name + suffix, Data: []byte(strings.Join(lines, "\n") + "\n"), Changed: p.Since, Unknown: err != nil || len(lines) == 0}
	}
	command, commandErr := process.ReadCommand()
	variables, variablesErr := process.Environ()
	for i, v := range variables {
		variables[i] = strings.ReplaceAll(v, "\n", " ")
	}
	return []Item{item(flagsSuffix, command, commandErr),
		item(environmentSuffix, slices.Sorted(slices.Values(slices.DeleteFunc(variables, perRun.MatchString))), variablesErr)}
}
