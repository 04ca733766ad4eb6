package workflow

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/daemon/standby"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// ErrOver tells that a case must not go on: it was taken back, or its cluster lives without it.
var ErrOver = i18n.Errorf("this case is over")

// Resumable refuses a case that was rolled back, and one whose cluster was brought back
// without it: its old plan would stop living members and replace their data.
func (w *Workflow) Resumable(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan) error {
	if by := rolledBack(ctx, fleet, folder); by != "" {
		return i18n.WithHint(i18n.Errorf("%w: it was rolled back by case %s", ErrOver, by), "`salvor diagnose` says what the cluster needs now")
	}
	if err := w.Later(p); err != nil {
		return err
	}
	if p.Expect.BuiltBy == "" || p.Undoes != "" {
		return nil
	}
	entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile))
	if err != nil {
		return err
	}
	var was diagnose.Diagnosis
	_ = folder.Read(casefile.DiagnosisFile, &was) // a mirror may lack it
	now := Observe(ctx, fleet, w.budget(), observe.HashNone).Diagnosis
	if lives(now) && now.ClusterID.Value != built(p, entries) && (!lives(was) || was.ClusterID.Value != now.ClusterID.Value) {
		return i18n.WithHint(i18n.Errorf("%w: cluster %s serves, and this case has not brought it back", ErrOver, now.ClusterID.Value), "`salvor diagnose` says what it needs now")
	}
	return nil
}

// lives tells whether a quorum serves.
func lives(d diagnose.Diagnosis) bool {
	for _, c := range d.Candidates {
		if c.Kind == diagnose.FromQuorum {
			return true
		}
	}
	return false
}

// built is the ID of the cluster that a plan has built; 0 before that.
func built(p plan.Plan, entries []casefile.Entry) cluster.ID {
	var r struct {
		ClusterID cluster.ID `json:"clusterID"`
	}
	_ = casefile.Result(entries, p.Expect.BuiltBy, &r) // it has not come that far
	return r.ClusterID
}

// rollbackOf begins the names of the cases that roll one back.
func rollbackOf(name string) string { return name + "-" + rollback + "-" }

// rolledBack names the case that has rolled one back, as its folder here or a host's mirror
// tells; empty for none.
func rolledBack(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder) string {
	prefix, parent := rollbackOf(folder.Name()), filepath.Dir(folder.Dir)
	if here, err := os.ReadDir(parent); err == nil {
		for _, e := range here {
			if strings.HasPrefix(e.Name(), prefix) {
				if entries, err := casefile.ReadJournal(filepath.Join(parent, e.Name(), casefile.JournalFile)); err == nil && casefile.Ended(entries) {
					return e.Name()
				}
			}
		}
	}
	hosts := fleet.Hosts()
	found := make([]string, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { found[i] = rolledBackOn(ctx, h, prefix) })
	}
	wg.Wait()
	for _, name := range found {
		if name != "" {
			return name
		}
	}
	return ""
}

func rolledBackOn(ctx context.Context, h *rpc.Host, prefix string) string {
	client, err := h.Client(ctx)
	if err != nil {
		return ""
	}
	all, err := client.ListCases(ctx)
	if err != nil {
		return ""
	}
	for _, c := range all {
		if !strings.HasPrefix(c.Case, prefix) {
			continue
		}
		if b, err := client.GetCase(ctx, c.Case, casefile.JournalFile); err == nil {
			if entries, err := casefile.ParseJournal(b); err == nil && casefile.Ended(entries) {
				return c.Case
			}
		}
	}
	return ""
}

// Later refuses a plan that must not run at another time than it was made for: a takeover
// whose fence was lifted, and tasks that have to look anew.
func (w *Workflow) Later(p plan.Plan) error {
	if back := p.Task.WayBack(); back != "" {
		return i18n.WithHint(ErrOver, "%s", back)
	}
	if !p.TakesOver() {
		return nil
	}
	first, err := config.Load(backup.Expand(p.Config.Standby.Of))
	if err != nil {
		return err
	}
	if state, err := standby.FolderOf(p.Config.Own(), first.Cluster).Read(); err != nil || state.Case != p.Case {
		return cmp.Or(err, i18n.WithHint(i18n.Errorf("%w: this machine knows of no fence for it", ErrOver), "`salvor standby`, where the copy is kept"))
	}
	return nil
}
