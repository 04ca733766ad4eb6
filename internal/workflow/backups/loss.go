package backups

import (
	"cmp"
	"context"
	"math"
	"os"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// maxNames is how many objects a Loss names for each kind of change.
const maxNames = 200

// Loss is what a restore to a recovery point would undo. It holds no contents of objects.
type Loss struct {
	// Source restores exactly the data that was compared.
	Source cluster.Source
	// Point describes that data, and Current the data that it was compared with.
	Point, Current objects.Info
	// Terminating lists the namespaces that are being deleted at the point.
	Terminating []string
	// NotLive is why Current is not the running cluster, or nil if it is.
	NotLive error
	// Created, Changed and Deleted are the differences since the point, without the routine ones.
	Created, Changed, Deleted Names
	// Routine counts, by resource, the changes that Kubernetes makes on its own.
	Routine map[string]int
	Remarks []i18n.Text
}

// Names counts objects, and names the first of them. Resources have the names that kubectl uses.
type Names struct {
	Count int
	First []kube.ObjectKey
}

// PreviewLoss compares a recovery point with the running cluster, or else with the newest data that can
// be read. It downloads a backup and reads all objects. If the point itself could be built, Source and
// Point are set even with an error. While a case runs, it fails with [monitor.ErrCaseRunning].
func PreviewLoss(ctx context.Context, w *workflow.Workflow, p Points, point Point) (Loss, error) {
	return monitor.Read(ctx, w, func(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) (Loss, error) {
		return p.compare(ctx, w, fleet, point)
	})
}

func (p Points) compare(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, point Point) (loss Loss, err error) {
	o := objects.Options{Config: w.Config, Fleet: w.Fleet, ListWithin: w.ObserveTimeout(), Remark: loss.remark}
	if cfg := fleet.Config; cfg.Backup != nil {
		dir := backup.Expand(cfg.Backup.Scratch)
		if _, err := os.Stat(dir); err == nil { // it may exist only on the agents' hosts
			o.Scratch = dir
		}
	}
	if point.Deleted != "" {
		o.DeletedBy = point.At
	}
	then, err := objects.Open(ctx, point.Source().String(), o)
	if err != nil {
		return loss, err
	}
	defer then.Close()
	loss.Source, loss.Point, loss.Routine = then.Pinned(), then.Info(), map[string]int{}
	loss.Terminating = then.Terminating()

	var written time.Time
	current, err := openLive(ctx, fleet, o)
	if loss.NotLive = err; err != nil {
		if current, written, err = p.openNewest(ctx, w, fleet, o); err != nil {
			return loss, err
		}
	}
	defer current.Close()
	loss.Current = current.Info()
	if unrecorded := loss.Current.At.IsZero() || loss.Current.Estimated; unrecorded && !written.IsZero() {
		loss.Current.At = written
	}
	if loss.Current.Revision < loss.Point.Revision {
		loss.remark(i18n.Textf("The compared data has a lower revision than this point, so the differences may not be later changes."))
	}
	_, err = objects.Diff(ctx, then, current, loss.add)
	return loss, err
}

// openLive opens the running cluster. It refuses a member without quorum, which can be behind a
// stopped member or the vault.
func openLive(ctx context.Context, fleet *rpc.Fleet, o objects.Options) (*objects.Source, error) {
	if fleet.Config.Managed == nil {
		_, member, live, err := backup.BestLiveMember(ctx, fleet)
		if err != nil {
			return nil, err
		}
		if !live.Linearizable.Value {
			return nil, i18n.Errorf("member %s has no quorum, so it may lack the latest writes", member)
		}
	}
	return objects.Open(ctx, string(cluster.SourceLive), o)
}

// openNewest opens the newest data of a cluster that is down. For data on a host, it also returns when
// that was last written.
func (p Points) openNewest(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, o objects.Options) (*objects.Source, time.Time, error) {
	if !p.Managed {
		for _, c := range newestOnHosts(gather.Diagnose(ctx, w, fleet).Diagnosis) {
			quiet := o
			quiet.Remark = nil // it would only repeat that the member is down
			s, err := objects.Open(ctx, c.ID, quiet)
			if err == nil {
				return s, c.At, nil
			}
			o.Remark(i18n.ErrorText(err))
		}
	}
	newest := p.Newest()
	if newest.Backup == "" { // the log may have grown since the listing
		newest.Backup = pitr.Newest
	}
	s, err := objects.Open(ctx, newest.Source().String(), o)
	return s, time.Time{}, err
}

// newestOnHosts returns the copies of the data on the hosts that are not behind the vault, best first.
func newestOnHosts(d diagnose.Diagnosis) (all []selection.Candidate) {
	var inVault int64
	for _, c := range d.Candidates {
		switch {
		case c.Integrity == selection.Unusable:
		case c.Kind == selection.FromVault:
			if c.Chosen || cluster.ParseSource(c.ID).Name == pitr.Newest {
				inVault = max(inVault, recency(c))
			}
		case c.Kind == selection.FromSurvivor, c.Chosen && (c.Kind == selection.FromSnapshot || c.Kind == selection.FromCopy):
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b selection.Candidate) int { return cmp.Compare(recency(b), recency(a)) })
	return slices.DeleteFunc(all, func(c selection.Candidate) bool { return !c.Chosen && c.Reached() < inVault })
}

// recency orders sources by revision. A stored source is chosen only if it has overtaken the
// survivors, so it comes first whatever their revisions.
func recency(c selection.Candidate) int64 {
	if c.Chosen && c.Stored() {
		return math.MaxInt64
	}
	return c.Reached()
}

func (l *Loss) remark(t i18n.Text) {
	if !slices.Contains(i18n.Strings(l.Remarks), t.String()) {
		l.Remarks = append(l.Remarks, t)
	}
}

// holdsData reports whether a resource has content that its owner may be unable to create again, such
// as a generated password.
func holdsData(resource string) bool {
	return resource == "secrets" || resource == "configmaps" || resource == "persistentvolumeclaims"
}

func (l *Loss) add(c objectdiff.Change) error {
	resource, names := pitr.ResourceName(c.Resource), &l.Changed
	switch {
	case c.Routine && !holdsData(resource):
		l.Routine[resource]++
		return nil
	case c.Kind == objectdiff.Created:
		names = &l.Created
	case c.Kind == objectdiff.Deleted:
		names = &l.Deleted
	}
	if names.Count++; names.Count <= maxNames {
		names.First = append(names.First, kube.ObjectKey{Resource: resource, Namespace: c.Namespace, Name: c.Name})
	}
	return nil
}
