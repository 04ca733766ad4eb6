package snapshots

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/opener"
)

// packedFacts maps the path of an archive to its packedResult.
var packedFacts sync.Map // an agent must not extract the same files at every observation

type packedResult struct {
	file   durable.FileID
	inputs string
	facts  cluster.SnapshotFacts
}

// readPacked reads the snapshots in archives from temporary copies, newest first, until enough snapshots are
// intact. Archives that may have no db come last. They, and those that are older than an intact snapshot,
// share a third of the time. So do all while the cluster serves.
func (r *snapshotReader) readPacked(ctx context.Context) {
	extraCtx, cancel := probe.WithFractionOfTime(ctx, 3)
	defer cancel()
	for _, i := range r.extractionOrder() {
		peeked, limit, hasDB := r.facts[i], ctx, r.archives[i].HasDB
		newer := r.countIntactAfter(peeked.Modified)
		if newer > 0 || !hasDB || !r.mayNeedRestore {
			limit = extraCtx
		}
		unread := cluster.SnapshotFacts{Path: peeked.Path, Size: peeked.Size, Modified: peeked.Modified, DB: probe.TimedOut[cluster.DB]()}
		if newer >= enoughIntact {
			r.facts[i].DB = cluster.Unknown[cluster.DB]("it was not extracted because newer snapshots are intact; name it as the source to use it")
			r.facts[i].Packed, r.facts[i].Unpack = "", ""
			continue
		}
		unread.Modified = r.files[i].modified
		s := probe.AtLowPriority(limit, unread, func() cluster.SnapshotFacts { return r.host.inspectPacked(limit, unread, r.mayNeedRestore, newer == 0) })
		switch {
		case s.ReadWhole():
			r.facts[i], r.facts[i].Packed = s, peeked.Packed
		case limit.Err() == nil: // more time would not help, so the diagnosis shows how to extract it by hand
			r.facts[i].DB = s.DB
		case hasDB && r.mayNeedRestore:
			r.facts[i], r.facts[i].Modified = s, peeked.Modified
		}
	}
}

// extractionOrder returns the indexes of the archives that Salvor can extract.
func (r *snapshotReader) extractionOrder() []int {
	var withDB, undecided []int
	for i := range r.files {
		switch a, ok := r.archives[i]; {
		case !ok || a.Opaque || r.duplicates[i]:
		case a.HasDB:
			withDB = append(withDB, i)
		default:
			undecided = append(undecided, i)
		}
	}
	slices.SortStableFunc(withDB, func(a, b int) int { return r.facts[b].Modified.Compare(r.facts[a].Modified) })
	return append(withDB, undecided...)
}

// markExtracted marks the archives whose snapshot is also present as an intact plain file. A recovery
// relies on that to choose the copy that it has extracted.
func (r *snapshotReader) markExtracted() {
	for i := range r.archives {
		packed := r.facts[i]
		r.duplicates[i] = r.duplicates[i] || packed.DB.OK && slices.ContainsFunc(r.facts, func(plain cluster.SnapshotFacts) bool {
			a, b := plain.DB.Value, packed.DB.Value
			// Salvaging a data dir twice need not produce the same bytes.
			sameSalvage := plain.Modified.Equal(packed.Modified) && a.Revision == b.Revision && a.ConsistentIndex == b.ConsistentIndex && plain.Keys == packed.Keys
			isIntactFile := plain.Packed == "" && plain.Trailer == cluster.TrailerGood && len(plain.Damage) == 0
			return isIntactFile && (plain.SHA256 == packed.SHA256 || sameSalvage)
		})
	}
}

func (r *snapshotReader) countIntactAfter(t time.Time) (n int) {
	for _, s := range r.facts {
		if s.Modified.After(t) && r.host.isUsable(s) {
			n++
		}
	}
	return n
}

// isUsable reports whether a snapshot is verified, intact and from this cluster.
func (h Host) isUsable(s cluster.SnapshotFacts) bool {
	return s.DB.OK && s.Trailer == cluster.TrailerGood && len(s.Damage) == 0 && h.isThisCluster(s.DB.Value.Members)
}

// inspectPacked returns the facts of the snapshot in an archive, from the cache if it has not changed.
// forRecovery lets the extraction use the disk reserve. The newest snapshot is then kept for Extract.
func (h Host) inspectPacked(ctx context.Context, unread cluster.SnapshotFacts, forRecovery, isNewest bool) cluster.SnapshotFacts {
	packedFacts.Range(func(path, result any) bool {
		if id, _ := durable.Identify(path.(string)); id != result.(packedResult).file {
			packedFacts.Delete(path)
		}
		return true
	})
	inputs := fingerprint(h.HazardInputs())
	if cached, ok := packedFacts.Load(unread.Path); ok && cached.(packedResult).inputs == inputs {
		return cached.(packedResult).facts
	}
	id, err := durable.Identify(unread.Path)
	settled := err == nil && id.Settled(time.Now().UnixNano())
	extracted := &keptCopy{archive: id}
	s := h.inspectCopy(ctx, unread, func() (*opener.Input, error) {
		return opener.Open(ctx, unread.Path, opener.Options{ForRecovery: forRecovery, Remark: extracted.remark})
	}, func(plain string) {
		if settled && forRecovery && isNewest {
			extracted.keep(plain)
		}
	})
	s.Device = probe.Device(s.Path)
	if settled && s.ReadWhole() && (s.Hazards.OK || !h.isUsable(s)) {
		packedFacts.Store(s.Path, packedResult{id, inputs, s})
	}
	return s
}

// inspectCopy reads a snapshot in full from the temporary copy that open makes. If a recovery could use that copy as it is,
// it calls usable before the copy is removed.
func (h Host) inspectCopy(ctx context.Context, s cluster.SnapshotFacts, open func() (*opener.Input, error), usable func(path string)) cluster.SnapshotFacts {
	in, err := open()
	var plain string
	if err == nil {
		defer in.Close()
		plain, err = in.Snapshot(ctx)
	}
	if err == nil {
		copied := withPath(s, plain)
		if h.readWhole(ctx, &copied, true); h.isUsable(copied) && in.Undecided == nil {
			usable(plain)
		}
		return withPath(copied, s.Path)
	}
	// If more time would not help, the file counts as read, so that an older snapshot can be chosen.
	s.DB = probe.ExplainTimeout(ctx, cluster.Unknown[cluster.DB]("%v", err))
	if damage, ok := errors.AsType[*opener.DamageError](err); ok && ctx.Err() == nil {
		s.DB, s.Trailer = cluster.Unknown[cluster.DB]("%s", damage.Why), cluster.TrailerWrong
	} else if errors.Is(err, opener.ErrNoSnapshot) {
		s.Trailer = cluster.TrailerMissing
	}
	return s
}
