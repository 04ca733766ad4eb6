// Package agentsetup defines the files of an agent that `salvor protect` installs, and inspects them
// on this host. It writes nothing.
package agentsetup

import (
	"regexp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/packaging"
)

// The installed agent. Its binary and configuration are separate from those of a package or a manual
// setup, which other services may use.
const (
	Unit       = "salvor-agent.service"
	UnitFile   = "/etc/systemd/system/" + Unit
	Binary     = "/opt/salvor/bin/salvor"
	ConfigFile = cluster.AgentDir + "/salvor.yaml"
	// EnvFile is the unit's optional environment file. It belongs to the operator.
	EnvFile = "/etc/salvor/agent.env"
)

// Check is one test of an installed agent. The names are stable.
type Check string

// The checks, in the order in which they run.
const (
	// CheckTargets initializes and tests the targets that the host reaches without another agent.
	CheckTargets Check = "targets"
	// CheckPeers connects to the other agents.
	CheckPeers Check = "peers"
	// CheckLog waits until the shipped log is current on all targets.
	CheckLog Check = "log"
	// CheckBackup ensures that all targets have a new backup that has passed its test restore.
	CheckBackup Check = "backup"
	// CheckFirstBackup is like CheckBackup, but accepts one that the agents took since this one was started.
	CheckFirstBackup Check = "first-backup"
	// CheckReady waits until the agent of a managed cluster has taken a backup since it started.
	CheckReady Check = "ready"
	// CheckAlert sends a test alert.
	CheckAlert Check = "alert"
	// CheckHealth queries the agent's health endpoint.
	CheckHealth Check = "health"
)

// CheckResult is the JSON output of the hidden command `salvor check-agent`.
type CheckResult struct {
	// Failure is zero if the check passed.
	Failure i18n.Text `json:"failure,omitzero"`
}

const unitHeader = "# Written by `salvor protect`. To change it, use `systemctl edit salvor-agent`.\n"

var execStart = regexp.MustCompile(`(?m)^ExecStart=.*$`)

// UnitText returns the packaged unit, adapted to the installed paths. The agent may also write to the
// given directories, whose names must not contain control characters.
func UnitText(writable []string, drills bool) string {
	lines := []string{"ExecStart=" + Binary + " agent --config " + ConfigFile}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%")
	for _, dir := range writable {
		lines = append(lines, `ReadWritePaths="-`+escape.Replace(dir)+`"`)
	}
	text := unitHeader + execStart.ReplaceAllLiteralString(withoutPreamble(packaging.AgentUnit), strings.Join(lines, "\n"))
	if drills {
		text += "\n" + withoutPreamble(packaging.DrillSettings)
	}
	return text
}

// withoutPreamble drops the instructions for a manual installation, which precede the first section.
func withoutPreamble(unit string) string { return unit[strings.Index(unit, "\n[")+1:] }
