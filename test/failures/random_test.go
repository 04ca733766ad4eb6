package failures

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/sample"
)

// history is a cluster whose files were copied at two points, "early" and "last", with a snapshot in
// between. whole.db contains every write that it acknowledged.
type history struct {
	*lab
	early, saved, last int64
	// abandoned is a snapshot with a higher revision, from before a restore. It is empty if the
	// cluster was never restored.
	abandoned string
}

func (l *lab) path(parts ...string) string {
	return filepath.Join(append([]string{l.dir}, parts...)...)
}

// sparseCopy copies a file or directory and preserves the holes in WAL files.
func (l *lab) sparseCopy(from, to string) {
	l.t.Helper()
	l.must(errors.Join(os.RemoveAll(to), os.MkdirAll(filepath.Dir(to), 0o700)))
	if out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput(); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
}

// writeAll writes new keys, waits until every member has them, and returns the revision.
func (l *lab) writeAll(prefix string, count int) (revision int64) {
	l.t.Helper()
	for i, m := range l.cfg.Members {
		c, err := clientv3.New(clientv3.Config{Endpoints: m.ClientURLs, Logger: zap.NewNop()})
		l.must(err)
		for k := 0; i == 0 && k < count; k++ {
			_, err := c.Put(l.t.Context(), fmt.Sprint(prefix, k), strings.Repeat(prefix, 40))
			l.must(err)
		}
		r, err := c.Get(l.t.Context(), prefix)
		l.must(errors.Join(err, c.Close()))
		revision = r.Header.Revision
	}
	return revision
}

func (l *lab) keepFiles(point string) {
	l.kill("m1", "m2", "m3")
	for _, m := range l.cfg.Members {
		l.sparseCopy(m.DataDir, l.path(point, m.Name))
	}
}

func newHistory(t *testing.T, restored bool) history {
	t.Helper()
	l := history{lab: newLab(t).up()}
	if restored {
		l.writeAll("born", 10)
		l.mustCtl("m1", "snapshot", "save", l.path("base.db"))
		l.writeAll("abandoned", 150)
		l.abandoned = l.path("abandoned.db")
		l.mustCtl("m1", "snapshot", "save", l.abandoned)
		for _, m := range l.cfg.Members {
			l.restore(m.Name, l.path("base.db"), l.restoreFlags(m.Name)...)
		}
		l.up()
	}
	l.early = l.writeAll("early", 30)
	l.keepFiles("early")
	l.saved = l.up().writeAll("saved", 30)
	for _, m := range l.cfg.Members { // which flushes each db, so that it has at least this revision
		l.mustCtl(m.Name, "snapshot", "save", l.path("saved.db"))
	}
	l.writeAll("flushed", 30)
	l.mustCtl("m1", "snapshot", "save", l.path("flushed.db")) // which flushes the db
	l.last = l.writeAll("last", 5)
	l.keepFiles("last")
	l.up().mustCtl("m1", "snapshot", "save", l.path("whole.db"))
	l.kill("m1", "m2", "m3")
	return l
}

// edit rewrites a file's content, without its trailing zeros.
func (l history) edit(path string, change func(b []byte) []byte) {
	b, err := os.ReadFile(path)
	l.must(err)
	l.must(os.WriteFile(path, change(bytes.TrimRight(b, "\x00")), 0o600))
}

// fault damages one part of a data dir. rewinds is set if the result looks like a valid earlier state.
type fault struct {
	name    string
	rewinds bool
	do      func(m cluster.Member)
}

func (l history) faults() (ofDB, ofLog []fault) {
	segment := func(m cluster.Member) string {
		all, err := filepath.Glob(filepath.Join(m.WAL(), "*.wal"))
		l.must(err)
		return all[len(all)-1]
	}
	none := fault{"", false, func(cluster.Member) {}}
	ofDB = []fault{none, none, none,
		{"db deleted", false, func(m cluster.Member) { l.must(os.Remove(m.DB())) }},
		{"db zeros", false, func(m cluster.Member) { l.edit(m.DB(), func(b []byte) []byte { return make([]byte, len(b)) }) }},
		{"db cut", false, func(m cluster.Member) { l.must(os.Truncate(m.DB(), 3*4096)) }},
		{"early db", false, func(m cluster.Member) { l.sparseCopy(l.path("early", m.Name, "member", "snap", "db"), m.DB()) }},
		{"snapshot as db", false, func(m cluster.Member) { l.sparseCopy(l.path("saved.db"), m.DB()) }},
	}
	ofLog = []fault{none, none, none,
		{"log deleted", false, func(m cluster.Member) { l.must(os.RemoveAll(m.WAL())) }},
		{"log empty", false, func(m cluster.Member) { l.must(os.Truncate(segment(m), 0)) }},
		{"log flipped", false, func(m cluster.Member) {
			l.edit(segment(m), func(b []byte) []byte { b[bytes.LastIndex(b, []byte("savedsaved"))] ^= 1; return b })
		}},
		{"log cut", true, func(m cluster.Member) { l.edit(segment(m), func(b []byte) []byte { return b[:len(b)*3/4] }) }},
		{"early log", true, func(m cluster.Member) { l.sparseCopy(l.path("early", m.Name, "member", "wal"), m.WAL()) }},
	}
	return ofDB, ofLog
}

// damage restores the last files and applies random faults. It returns a description, the revision
// that a claim of no loss must reach, and a revision that is certainly recoverable. If two members
// look like an earlier state, later writes leave no trace, so only the recoverable one is required.
func (l history) damage(r *rand.Rand) (description string, required, recoverable int64) {
	ofDB, ofLog := l.faults()
	back := 0
	for _, m := range l.cfg.Members {
		db, log := ofDB[r.IntN(len(ofDB))], ofLog[r.IntN(len(ofLog))]
		switch r.IntN(6) {
		case 0:
			l.must(os.RemoveAll(m.DataDir))
			description += "; " + m.Name + " gone"
		case 1:
			l.sparseCopy(l.path("early", m.Name), m.DataDir)
			description, back, recoverable = description+"; "+m.Name+" early", back+1, max(recoverable, l.early)
		default:
			l.sparseCopy(l.path("last", m.Name), m.DataDir)
			db.do(m)
			log.do(m)
			if description += fmt.Sprintf("; %s %s %s", m.Name, db.name, log.name); log.rewinds {
				back++
			}
			if db.name == "" && log.name == "" {
				recoverable = l.last
			} else if db.name == "" {
				recoverable = max(recoverable, l.saved)
			}
		}
	}
	l.cfg.Snapshots = nil
	if host := fmt.Sprint("m", 1+r.IntN(6)); host <= "m3" {
		l.cfg.Snapshots, description = []cluster.SnapshotPlace{{Host: host, Path: l.path("saved.db")}}, description+"; a snapshot on "+host
	}
	if l.abandoned != "" && r.IntN(3) == 0 {
		l.cfg.Snapshots, description = append(l.cfg.Snapshots, cluster.SnapshotPlace{Host: "m1", Path: l.abandoned}), description+"; the abandoned one"
	}
	if back >= 2 {
		return description, recoverable, recoverable
	}
	return description, l.last, recoverable
}

// image returns the file that a plan would rebuild from.
func (l history) image(p plan.Plan) (string, error) {
	copied := map[string]string{}
	for _, s := range p.Steps {
		switch a := s.Action.(type) {
		case action.CheckImage:
			return a.Path, nil
		case action.CopyFiles:
			copied[a.To] = a.From
		case action.Salvage:
			if from, ok := copied[a.DB]; ok {
				a.DB = from
			}
			r, err := datadir.Salvage(l.t.Context(), cluster.MemberFiles{DB: a.DB, WALDir: a.WALDir}, filepath.Join(l.t.TempDir(), "image"), nil)
			return r.Image, err
		}
	}
	return "", nil
}

// checkPlan compares the data that Salvor would recover with the real history. planned is false if
// Salvor refuses to make a plan.
func (l history) checkPlan(required, recoverable int64) (planned bool, err error) {
	f := l.facts()
	p, err := plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "c", Token: "t"})
	if errors.Is(err, plan.ErrRefused) || errors.Is(err, plan.ErrNoCandidate) || err == nil && p.Source.Path == l.abandoned && l.abandoned != "" && !p.Loss.None() {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	revision := p.Source.Reached()
	image, err := l.image(p)
	if image != "" && err == nil {
		var got, want datadir.KVHash
		if got, err = datadir.HashKVOf(l.t.Context(), image, 0); err == nil {
			revision = got.Revision
			want, err = datadir.HashKVOf(l.t.Context(), l.path("whole.db"), revision)
		}
		if p.Source.Revision.OK && p.Source.Revision.Value != revision || p.Source.Reached() > revision {
			err = errors.Join(err, fmt.Errorf("the plan promises revision %d, but the salvage has %d", p.Source.Reached(), revision))
		}
		if got.Hash != want.Hash {
			err = errors.Join(err, fmt.Errorf("the cluster has never had this content at revision %d", revision))
		}
	}
	if revision < recoverable || p.Loss.None() && revision < required {
		err = errors.Join(err, fmt.Errorf("got revision %d, but %d is recoverable and no loss requires %d; plan claims no loss: %v", revision, recoverable, required, p.Loss.None()))
	}
	if err != nil {
		return true, fmt.Errorf("from %s on the db of %q: %w", p.Source.ID, p.Source.DB, err)
	}
	return true, nil
}

// Real files are damaged by random operator mistakes and disk faults. The source that Salvor picks
// must be a state that the cluster really had, must not be older than an intact db, and must match
// the reported loss.
func TestIntegrationRandomFileDamage(t *testing.T) {
	t.Parallel()
	seeds := []uint64{0, 1, 2, 3, 4, 17, 25, 120, 149, 243, 1076}
	for seed := uint64(1000); sample.Exhaustive() && seed < 1200; seed++ {
		seeds = append(seeds, seed)
	}
	for name, restored := range map[string]bool{"started empty": false, "restored": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, plans, begin := newHistory(t, restored), 0, time.Now()
			for _, seed := range seeds {
				description, required, recoverable := l.damage(rand.New(rand.NewPCG(seed, 1))) //nolint:gosec // a seed always produces the same damage
				planned, err := l.checkPlan(required, recoverable)
				if err != nil {
					t.Errorf("seed %d%s: %v", seed, description, err)
				}
				if planned {
					plans++
				}
			}
			if t.Logf("%d plans for %d seeds in %s", plans, len(seeds), time.Since(begin)); plans < len(seeds)/2 {
				t.Error("fewer than half of the seeds have a plan")
			}
		})
	}
}
