package backup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// ErrNoBackup reports that the vault does not have the requested backup.
var ErrNoBackup = i18n.Errorf("there is no backup")

// ErrSeveralClusters reports that a query does not show which cluster is meant.
var ErrSeveralClusters = i18n.Errorf("the vault holds backups of several clusters: specify a backup ID; `salvor vault ls` lists them")

// Query selects one backup.
type Query struct {
	// ID names the backup. If it is empty, "newest" or "last-backup", the newest intact backup is chosen.
	ID string
	// Of is the cluster that the backup must belong to, as far as it is known. Its name does not
	// restrict a backup that ID names.
	Of catalog.Cluster
	// AnyCluster accepts a named backup of another cluster, and the newest among several clusters.
	AnyCluster bool
	// Latest takes the newest backup, even if it has failed a test restore.
	Latest bool
	// Remark is told of a newer backup that is passed over, and of the problems that may explain a
	// failure. It may be nil.
	Remark func(format string, args ...any)

	// damaged lists the backups that could not be read.
	damaged []string
}

// IsNewest reports whether the query names no backup.
func (q Query) IsNewest() bool {
	return q.ID == "" || q.ID == cluster.NewestBackup || q.ID == cluster.LastBackup
}

func (q Query) remark(t i18n.Text) {
	if q.Remark != nil && !t.IsZero() {
		q.Remark("%s", t)
	}
}

// Find returns the backup to read. It has a reachable copy. Find fails if the query does not show which
// of several clusters is meant.
func (v *Vault) Find(ctx context.Context, q Query) (Candidate, error) {
	if q.IsNewest() {
		q.ID = ""
	}
	all, cat, err := v.CandidatesWithID(ctx, q.ID, catalog.Cluster{}, time.Now())
	if err != nil {
		return Candidate{}, err
	}
	if all, err = q.matching(all); err != nil {
		return Candidate{}, err
	}
	for _, c := range all {
		if len(c.Here) > 0 {
			q.remark(passedOver(c, all))
			if p, found := cat.NewerUntrusted(); found && q.ID == "" {
				q.remark(i18n.Textf("a newer backup is ignored: %s", ProblemText(p)))
			}
			return c, nil
		}
	}
	for _, p := range cat.Problems {
		q.remark(ProblemText(p))
	}
	if len(all) > 0 {
		return Candidate{}, i18n.WithHint(i18n.Errorf("backup %s is on removable media that are not inserted: %v", all[0].ID, all[0].Away), "insert one of them")
	}
	return Candidate{}, q.notFound(cat)
}

// Read calls read with the backup that Find returns. If the query names none and that backup turns
// out to be damaged, it goes on with the next one. read must leave nothing behind when it fails.
func (v *Vault) Read(ctx context.Context, q Query, read func(Candidate) error) error {
	c, err := v.Find(ctx, q)
	if err != nil {
		return err
	}
	for {
		err := read(c)
		if err == nil || !q.IsNewest() || !isDamage(err) && !c.lacksParts() || ctx.Err() != nil {
			return err
		}
		q.damaged = append(q.damaged, c.ID)
		next, findErr := v.Find(ctx, q)
		if findErr != nil || next.Failed {
			return err
		}
		q.remark(i18n.Textf("backup %s is damaged, so %s is used instead: %s", c.ID, next.ID, err))
		c = next
	}
}

// lacksParts reports whether the listing shows a missing or truncated part in every reachable copy.
func (c Candidate) lacksParts() bool {
	return !slices.ContainsFunc(c.entry.Copies, func(one catalog.Copy) bool { return one.State == catalog.Complete })
}

// matching returns the backups that the query accepts, best first.
func (q Query) matching(all []Candidate) ([]Candidate, error) {
	identified := q.Of.KubeSystemUID != "" || q.Of.ID != ""
	if q.ID != "" {
		all = slices.DeleteFunc(all, func(c Candidate) bool { return c.ID != q.ID })
		if len(all) > 0 && identified && !q.AnyCluster {
			if err := all[0].Cluster.Match(q.Of); err != nil {
				return nil, i18n.WithHint(i18n.Errorf("refusing to use backup %s: %w", q.ID, err), "pass --any-cluster to use it anyway")
			}
		}
		return all, nil
	}
	all = slices.DeleteFunc(all, func(c Candidate) bool { return identified && c.Cluster.Match(q.Of) != nil })
	// A rehearsal under another name has the same kube-system UID, but so has a cluster that was renamed.
	named := slices.DeleteFunc(slices.Clone(all), func(c Candidate) bool { return c.Cluster.Name != q.Of.Name })
	if renamed := identified && len(named) == 0; q.Of.Name != "" && !renamed {
		all = named
	}
	all, err := ExcludeOtherClusters(all)
	several := slices.ContainsFunc(all, func(c Candidate) bool { return c.Cluster.Key() != all[0].Cluster.Key() })
	if several && !q.AnyCluster {
		return nil, ErrSeveralClusters
	}
	all = slices.DeleteFunc(all, func(c Candidate) bool { return slices.Contains(q.damaged, c.ID) })
	slices.SortStableFunc(all, func(a, b Candidate) int { return b.Created.Compare(a.Created) })
	if q.Latest {
		return all, err
	}
	return intactFirst(all), err
}

// intactFirst moves the backups back that are not known to have the data of their time, and behind them
// those that have failed their last test restore.
func intactFirst(all []Candidate) []Candidate {
	var intact, doubtful, failed []Candidate
	for _, c := range all {
		hasMore := func(o Candidate) bool { return o.Usable() && o.Cluster.ID == c.Cluster.ID && o.Revision > c.Revision }
		stale := !c.entry.Manifest.TookWrites() && slices.ContainsFunc(all, hasMore)
		switch {
		case c.Failed:
			failed = append(failed, c)
		case stale || catalog.Misdated(c.Created, time.Now()):
			doubtful = append(doubtful, c)
		default:
			intact = append(intact, c)
		}
	}
	return slices.Concat(intact, doubtful, failed)
}

// passedOver names the backup that is newer than the chosen one or has more data, and says why it was not
// chosen. It is zero if there is none.
func passedOver(chosen Candidate, all []Candidate) i18n.Text {
	newest, fullest := chosen, chosen
	for _, c := range all {
		if c.Created.After(newest.Created) {
			newest = c
		}
		if c.Cluster.ID != "" && c.Cluster.ID == chosen.Cluster.ID && c.Revision > fullest.Revision && c.Usable() {
			fullest = c
		}
	}
	switch {
	case fullest.ID != chosen.ID && fullest.Created.Before(chosen.Created):
		return i18n.Textf("backup %s has more data (revision %d instead of %d) but an older timestamp, because a clock was set back. To use it, specify its ID.", fullest.ID, fullest.Revision, chosen.Revision)
	case newest.ID == chosen.ID:
		return i18n.Text{}
	case len(newest.Here) == 0:
		return i18n.Textf("backup %s is newer than %s, but its copies are unavailable: %s", newest.ID, chosen.ID, strings.Join(newest.Away, ", "))
	case newest.Failed:
		return i18n.Textf("backup %s is newer than %s, but failed its last test restore", newest.ID, chosen.ID)
	case catalog.Misdated(newest.Created, time.Now()):
		return i18n.Textf("backup %s is dated in the future, so it may be older than %s. To use it, specify its ID.", newest.ID, chosen.ID)
	}
	return i18n.Textf("backup %s is newer than %s, but was taken without a quorum and has less data", newest.ID, chosen.ID)
}

func (q Query) notFound(cat vault.Catalogue) error {
	const hint = "`salvor vault ls` lists the backups and any problems"
	down, _ := DownTargets(cat)
	switch {
	case q.ID == "" && q.Of != (catalog.Cluster{}):
		return i18n.WithHint(i18n.Errorf("%w of this cluster on any reachable target", ErrNoBackup), hint)
	case q.ID == "":
		return i18n.WithHint(i18n.Errorf("%w on any reachable target", ErrNoBackup), hint)
	case len(down) > 0:
		return i18n.WithHint(i18n.Errorf("%w %q on the targets that responded", ErrNoBackup, q.ID), hint)
	}
	return i18n.WithHint(i18n.Errorf("%w %q", ErrNoBackup, q.ID), "`salvor vault ls` lists the backups")
}

// EntryOf looks up a backup that is to be checked or maintained, so it need not be readable. An empty ID
// or "newest" stands for the last complete backup.
func EntryOf(cat vault.Catalogue, id string) (catalog.Entry, error) {
	if (Query{ID: id}).IsNewest() {
		id = ""
	}
	for _, e := range cat.Entries {
		if isLast := id == "" && e.Recoverable(); isLast || e.Manifest.ID == id {
			return e, nil
		}
	}
	return catalog.Entry{}, Query{ID: id}.notFound(cat)
}
