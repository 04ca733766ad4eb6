package status

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

func TestAgentsMustRunThisVersion(t *testing.T) {
	type service = cluster.Known[agentsetup.Service]
	good, none := cluster.Is(agentsetup.Service{Installed: true, Running: true, Version: "2"}), cluster.Is(agentsetup.Service{})
	stopped, old := cluster.Is(agentsetup.Service{Installed: true}), cluster.Is(agentsetup.Service{Installed: true, Running: true, Version: "1"})
	inPod := cluster.Is(agentsetup.Service{Running: true, Version: "2"})
	for want, services := range map[string][]service{
		"ok: 3 are running, and up to date":           {good, good, good},
		"problem: not running on b, c":                {good, stopped, stopped},
		"problem: not installed on c":                 {good, old, none},
		"unknown: unknown on b":                       {old, {}, good},
		"remark: outdated on a: the version is not 2": {old, good, good},
		"ok: 2 are running, and up to date":           {none, inPod, inPod},
		"unknown: unknown on a, b, c":                 {{}, {}, {}},
		"":                                            {none, {}, none},
	} {
		var all []nodeAgent
		for i, s := range services {
			all = append(all, nodeAgent{host: string(rune('a' + i)), service: s, expected: true})
		}
		got := ""
		if a := checkAgents(append(all, nodeAgent{host: "worker", service: none}), "2"); a != nil {
			got = fmt.Sprintf("%s: %s", a.State, a.Text)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
