package status

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

// nodeAgent is the agent on one host.
type nodeAgent struct {
	host    string
	service cluster.Known[agentsetup.Service]
	// expected is true if the host needs an agent once any host has one installed.
	expected bool
}

// readAgents asks each host about its agent.
func readAgents(ctx context.Context, fleet *rpc.Fleet, facts cluster.Facts) []nodeAgent {
	cfg := fleet.Config
	hosts := slices.DeleteFunc(slices.Clone(fleet.Hosts()), func(h *rpc.Host) bool { return h.Gone })
	return wait.Parallel(hosts, func(h *rpc.Host) nodeAgent {
		seen, _ := facts.Host(h.Name)
		configured, _ := cfg.Host(h.Name)
		a := nodeAgent{host: h.Name, expected: cfg.IsControlPlane(h.Name) || configured.Agent != ""}
		switch {
		case !seen.Reached.OK:
			a.service = cluster.UnknownLike[agentsetup.Service](seen.Reached)
		default:
			a.service = cluster.From(h.AgentService(ctx, cfg))
		}
		return a
	})
}

// checkAgents checks that the agents run, and have the version of this program. It returns nil if no host has one,
// and at least one that would need it has said so.
func checkAgents(all []nodeAgent, version string) *Agent {
	var anyInstalled bool
	var stopped, missing, unread, outdated []string
	var running verdict.Evidence
	for _, a := range all {
		s, known := a.service.Get()
		if !known {
			if a.expected {
				unread = append(unread, a.host)
			}
			continue
		}
		anyInstalled = anyInstalled || s.Installed
		switch {
		case s.Running && s.Version != version:
			outdated = append(outdated, a.host)
		case s.Running:
			running = append(running, verdict.Observed(a.host+": agent", a.service)...)
		case s.Installed:
			stopped = append(stopped, a.host)
		case a.expected:
			missing = append(missing, a.host)
		}
	}
	noneFound := !anyInstalled && len(running)+len(outdated) == 0
	noneAnswered := len(unread) > 0 && len(missing) == 0
	switch {
	case noneFound && !noneAnswered:
		return nil
	case len(stopped) > 0:
		return &Agent{problem(i18n.Textf("not running on %s", strings.Join(stopped, ", ")), nextProtect)}
	case len(missing) > 0 && anyInstalled:
		return &Agent{problem(i18n.Textf("not installed on %s", strings.Join(missing, ", ")), nextProtect)}
	case len(unread) > 0:
		return &Agent{Check{State: Unknown, Text: i18n.Textf("unknown on %s", strings.Join(unread, ", ")), Next: nextDiagnose}}
	case len(outdated) > 0:
		return &Agent{remark(i18n.Textf("outdated on %s: the version is not %s", strings.Join(outdated, ", "), version), nextProtect)}
	}
	return &Agent{Passed(running, i18n.Plural(len(running), "%d is running, and up to date", "%d are running, and up to date"))}
}
