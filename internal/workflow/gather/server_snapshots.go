package gather

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
	"github.com/salvor-project/salvor/internal/workflow"
)

// addUploaded adds the snapshots that the servers have uploaded to S3, if they may be newer than the other
// sources. The first server that can list its bucket reads them.
func (g *gathering) addUploaded(ctx context.Context) {
	w, fleet := g.w, g.fleet
	notice := time.AfterFunc(workflow.ProgressDelay, func() { w.Progress.Print("looking for snapshots in S3 …") })
	defer notice.Stop()
	var found snapshots.BucketFacts
	finder := 0
	for _, i := range bucketReaders(g.Facts) {
		seen := g.Facts.Hosts[i]
		h, err := fleet.Host(seen.Name)
		if err != nil || !seen.Reached.OK || len(seen.Members) == 0 || found.Listed {
			continue
		}
		answer, err := h.SearchBucket(ctx, fleet.Config, bucketQuery(g.observation()), w.ObserveTimeout())
		if err != nil {
			w.Progress.Print("cannot look for snapshots in S3 from %s: %s", seen.Name, err)
		} else if answer.Listed || len(found.Snapshots) == 0 {
			found, finder = answer, i
		}
	}
	if len(found.Snapshots) == 0 {
		return
	}
	g.Facts.Hosts = slices.Clone(g.Facts.Hosts)
	host := &g.Facts.Hosts[finder]
	if !found.Listed {
		w.Progress.Print("cannot look for snapshots in S3 from %s: %s", host.Name, found.Snapshots[0].DB.Explain())
	}
	host.Snapshots = slices.Concat(found.Snapshots, host.Snapshots)
}

// bucketReaders returns the indexes of the hosts, beginning with one whose WAL needs a snapshot to be
// replayed on. A snapshot is compared only with the WAL on the host that downloads it.
func bucketReaders(f cluster.Facts) (order []int) {
	preferred := diagnose.HostOfLogWithoutDB(f)
	for i, h := range f.Hosts {
		if h.Name == preferred {
			order = slices.Insert(order, 0, i)
		} else {
			order = append(order, i)
		}
	}
	return order
}

func bucketQuery(s workflow.Observation) snapshots.BucketQuery {
	q := snapshots.BucketQuery{System: s.Facts.ExpectedIdentity().KubeSystemUID}
	for _, c := range s.Diagnosis.Candidates {
		if c.Chosen && c.Stored() {
			q.After = c.At
		}
		if c.Kind == selection.FromSnapshot && c.Integrity == selection.Intact {
			q.Known = append(q.Known, c.Path)
		}
	}
	return q
}

// extract makes a plain copy of a snapshot that is in an archive or S3, on its host. The copy belongs to the case.
func (g *gathering) extract(ctx context.Context, source cluster.Source) (cluster.StagedFile, error) {
	file := cluster.StagedFile{Host: source.Host, Origin: cluster.SnapshotOrigin{Source: source.String()}}
	h, err := g.hostOf(source)
	if err != nil {
		return file, err
	}
	if err := g.createCase(); err != nil {
		return file, err
	}
	extracted, err := h.Extract(ctx, g.observer().Config, source.Name, g.choices.Case)
	if err != nil {
		return file, i18n.Errorf("read %s: %w", source, err)
	}
	for _, remark := range extracted.Remarks {
		g.w.Progress.Print("%s: %s", source.Host, remark)
	}
	if file.Path = extracted.Path; extracted.Copied {
		g.announceKept(file)
	}
	return file, nil
}
