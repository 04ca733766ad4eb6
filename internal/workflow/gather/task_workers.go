package gather

import (
	"context"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/unlisted"
)

// AddWorkers extends the fleet of a task by the workers that salvor.yaml does not list, and returns their
// number. It only reports those that it cannot reach, because the task decides whether it can do without them.
func AddWorkers(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseName string) int {
	if fleet.Config.Managed != nil || len(fleet.Config.APIServers()) == 0 {
		return 0
	}
	found, err := findWorkersOfAnyMember(ctx, w, fleet, caseName)
	if err != nil {
		w.Progress.Remark("Workers that are not in salvor.yaml could not be discovered: %s", err)
	}
	if len(found.Skipped) > 0 {
		w.Progress.Print("Left out: %s. %s: %s", strings.Join(found.Skipped, ", "), found.Skipped[0], found.Why)
	}
	if len(found.Hosts) > 0 {
		*fleet = *fleet.With(found.Hosts, found.Nodes)
	}
	return len(found.Hosts)
}

// findWorkersOfAnyMember prefers a serving member. With expired certificates, only the files can be read.
func findWorkersOfAnyMember(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseName string) (unlisted.Workers, error) {
	facts := fleet.Observe(ctx, time.Now(), w.ObserveTimeout(), observe.HashNone)
	source := selection.Candidate{Kind: selection.FromSurvivor}
	for _, member := range fleet.Config.Members {
		m, _ := facts.Member(member.Name)
		firstWithData := source.DB == "" && m.Disk.Value.State == cluster.DirData
		if firstWithData || m.Live.Value.Linearizable.Value {
			source.DB = member.Name
		}
	}
	if source.DB == "" {
		return unlisted.Workers{}, i18n.Errorf("no reachable member has data")
	}
	return findWorkers(ctx, w, fleet, caseName, facts, source)
}
