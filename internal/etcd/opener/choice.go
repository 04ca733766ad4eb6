package opener

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// maxListed is how many snapshots, and how many unreadable files, are named in messages.
const maxListed = 10

// sideEtcdName matches the names that kOps, gardener and kubespray give a second etcd, which has only
// Events, Leases or Cilium's state.
var sideEtcdName = regexp.MustCompile(`(^|[/:])(events|leases|cilium)([/:.]|$)|etcd[-_](events|leases|cilium)`)

// search collects the snapshots and data dirs in one input, and keeps the best.
type search struct {
	others
	name        string
	options     Options
	scratch     *scratch
	isDirectory bool
	found       []*candidate
	best        *candidate
	// rivals may have writes that best lacks.
	rivals []*candidate
	// read counts the candidates whose objects were read.
	read int
	// listed counts a directory's entries, and notExtracted lists its archives that were not read.
	listed       int
	notExtracted []dirEntry
	decompressed int64
}

// grade says how far a candidate can be trusted. Higher is better.
type grade int

const (
	ungraded grade = iota
	unusable
	withDamagedWAL
	withoutChecksum
	intact
)

// candidate is a snapshot or data dir that may be chosen. It is read only if there is another one.
type candidate struct {
	*Input
	// entry is the entry of the directory that it comes from.
	entry              dirEntry
	ofSideEtcd, peeked bool
	hasDamagedWAL      bool
	grade              grade
	// data describes it for the choice. contents has its objects, if they were read.
	data     choice.Copy
	size     int64
	members  []cluster.MemberEntry
	contents *cluster.Known[cluster.Contents]
	// flaw says why it is unusable. inUse is set if that is no damage.
	flaw  i18n.Text
	inUse bool
}

func newSearch(name string, o Options) *search {
	return &search{name: name, options: o, scratch: &scratch{parent: o.Scratch, forRecovery: o.ForRecovery}}
}

func (s *search) newFile(name, path string, modified time.Time) *Input {
	return &Input{Name: name, DB: path, Modified: modified, options: s.options, scratch: s.scratch}
}

func (s *search) newDataDir(name, dir string, modified time.Time) *Input {
	member := datadir.MemberDir(dir)
	in := s.newFile(name, filepath.Join(member, "snap", "db"), modified)
	in.Dir, in.WAL = dir, cmp.Or(s.options.WALDir, filepath.Join(member, "wal"))
	if db, err := os.Stat(in.DB); err == nil {
		in.Modified = db.ModTime()
	}
	return in
}

// consider adds a candidate, chooses again, and deletes the extracted files of those that lose.
func (s *search) consider(ctx context.Context, in *Input) {
	c := &candidate{Input: in, entry: s.current, ofSideEtcd: sideEtcdName.MatchString(strings.TrimPrefix(in.Name, filepath.Clean(s.name)))}
	if s.found = append(s.found, c); s.best == nil {
		s.best = c
		return
	}
	before := slices.Concat([]*candidate{s.best, c}, s.rivals)
	s.best, s.rivals = s.choose(ctx, before)
	for _, loser := range before {
		if loser != s.best && !slices.Contains(s.rivals, loser) && loser.extracted && !s.keeps(loser) {
			_ = os.RemoveAll(loser.Path()) // Close tries again
		}
	}
}

// keeps reports whether a candidate is returned even if it is not the best.
func (s *search) keeps(c *candidate) bool {
	return s.options.AllDataDirs && c.IsDataDir() && !c.ofSideEtcd
}

func (s *search) hasIntact(ctx context.Context) bool {
	return s.best != nil && !s.best.ofSideEtcd && s.best.verify(ctx) == intact
}

func newestFirst(a, b *candidate) int {
	return cmp.Or(cmp.Compare(b.data.Revision, a.data.Revision), b.Modified.Compare(a.Modified), strings.Compare(b.Name, a.Name))
}

// peek sets the revision. It reads the whole of a data dir, which has no checksum to verify later.
func (c *candidate) peek(ctx context.Context) {
	if c.peeked {
		return
	}
	c.peeked = true
	db, err := datadir.ReadMetadata(ctx, c.DB)
	c.data = choice.Copy{Revision: db.Revision, Exact: true, Term: db.Term, Index: db.ConsistentIndex, Backup: true}
	c.members, c.size, c.inUse = db.Members, db.Size, cluster.ReasonOf(err) == cluster.ReasonInUse
	if err == nil && c.IsDataDir() {
		var d cluster.DataDir
		d, err = datadir.InspectCopy(ctx, c.Dir, c.WAL, false)
		if log := d.Log.Value; d.WALMatchesDB() {
			c.data.Term, c.data.Index, c.data.Exact = log.ReachTerm, log.ReachIndex, log.Exact
			if log.Exact {
				c.data.Revision += log.RevisionsBeyondDB
			}
		}
		c.hasDamagedWAL = len(walDamage(d)) > 0
		if i := slices.IndexFunc(d.Damage, func(d cluster.Damage) bool { return d.Kind == cluster.DamageDB }); i >= 0 {
			err = d.Damage[i].Explain().Err()
		}
	}
	if err = cmp.Or(c.partialError(), err); err != nil {
		c.grade, c.flaw = unusable, c.RenameText(i18n.ErrorText(err))
	}
}

func (c *candidate) partialError() error {
	if c.partial {
		return c.ArchiveDamage
	}
	return nil
}

func (c *candidate) verify(ctx context.Context) grade {
	if c.peek(ctx); c.grade != ungraded {
		return c.grade
	}
	switch damage, err := c.Verify(ctx); {
	case err != nil:
		c.grade, c.flaw = unusable, i18n.ErrorText(err)
	case damage != nil:
		c.grade, c.flaw = unusable, damage.Why
	case c.hasDamagedWAL:
		c.grade = withDamagedWAL
	case c.trailer == cluster.TrailerGood || c.IsDataDir():
		c.grade = intact
	default:
		c.grade = withoutChecksum
	}
	return c.grade
}

// finish returns the best candidate, and says what else was found. err is the error from the search.
func (s *search) finish(ctx context.Context, err error) (*Input, error) {
	err = cmp.Or(ctx.Err(), err)
	switch {
	case err != nil:
	case s.best == nil, s.best.ofSideEtcd && s.skippedOtherThanSideEtcd():
		err = s.explainNone(s.name)
	case s.options.WALDir != "" && !s.best.IsDataDir():
		err = i18n.Errorf("%w, but %s is a file", ErrNotDataDir, s.best.Name)
	}
	if err != nil {
		s.scratch.close()
		return nil, err
	}
	slices.SortStableFunc(s.found, newestFirst)
	for _, c := range s.found {
		if c != s.best && s.keeps(c) {
			s.best.OtherDataDirs = append(s.best.OtherDataDirs, c.Input)
		}
	}
	s.best.DamagedOthers = s.damagedOthers()
	s.best.Undecided = s.undecided()
	s.announce(ctx)
	return s.best.Input, nil
}

// skippedOtherThanSideEtcd reports whether a file could not be read that may be the main etcd's.
func (s *search) skippedOtherThanSideEtcd() bool {
	for _, x := range s.skipped {
		if !x.hasNoSnapshot() && !sideEtcdName.MatchString(strings.TrimPrefix(x.name, filepath.Clean(s.name))) {
			return true
		}
	}
	return false
}

// announce lists the candidates if there was a choice, and warns of data that may be newer.
func (s *search) announce(ctx context.Context) {
	o := s.options
	if len(s.found) > 1 {
		o.remark("%s contains %d snapshots or data dirs:", s.name, len(s.found))
		for _, c := range s.found[:min(len(s.found), maxListed)] {
			o.remark("  %s: %s", cluster.PrintableLine(c.Name), c.describe())
		}
		if more := len(s.found) - maxListed; more > 0 {
			o.remark("  and %d more", more)
		}
	}
	if len(s.notExtracted) > 0 {
		o.remark("%d older {archive was|archives were} not read", len(s.notExtracted))
	}
	s.warnOfSkipped(o)
	switch {
	case len(s.best.OtherDataDirs) > 0:
		o.remark("using %s, and the other data dirs", cluster.PrintableLine(s.best.Name))
	case len(s.found) > 1 || s.isDirectory:
		o.remark("using %s", cluster.PrintableLine(s.best.Name))
	}
	if err := s.best.Undecided; err != nil {
		o.remark("warning: %s", err)
	}
	if s.best.ofSideEtcd {
		o.remark("warning: by its name, %s is from a second etcd, such as the one for Events, which lacks the other objects", cluster.PrintableLine(s.best.Name))
	}
	if s.deltaRevision == 0 {
		return
	}
	if s.best.peek(ctx); s.deltaRevision > s.best.data.Revision {
		o.remark("warning: gardener's delta snapshots reach revision %d, but Salvor reads only the full snapshot at revision %d; `etcdbrctl restore` applies them",
			s.deltaRevision, s.best.data.Revision)
	}
}

func (c *candidate) describe() i18n.Text {
	if c.grade == unusable {
		return i18n.Textf("UNUSABLE: %s", c.flaw)
	}
	text := i18n.Textf("revision %d, saved %s", c.data.Revision, c.Modified.UTC().Format(time.RFC3339))
	switch {
	case c.ofSideEtcd:
		return i18n.Textf("%s, from a second etcd", text)
	case c.hasDamagedWAL:
		return i18n.Textf("%s, with a damaged WAL", text)
	case c.grade == withoutChecksum:
		return i18n.Textf("%s, without a checksum", text)
	}
	return text
}
