package selection

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

// scene holds two sources and the evidence around them.
type scene struct {
	*evidence
	// x starts as a snapshot and y as a survivor, both at revision 10.
	x, y *source
}

// variants names changes to a scene.
type variants map[string]func(*scene)

func unchanged(*scene) {}

// checkVariants applies setup and then one variant to a new scene. decide must return the key that lists the variant.
func checkVariants[R comparable](t *testing.T, setup func(*scene), decide func(*scene) R, table map[R]variants) {
	t.Helper()
	for want, all := range table {
		for name, change := range all {
			s := &scene{
				evidence: &evidence{sources: &sources{v: view.Cluster{Lineage: cluster.Is[cluster.ID](1), Quorum: 1}, relations: map[[2]*source]choice.Relation{}}},
				x:        &source{Candidate: Candidate{ID: "x", Kind: FromSnapshot, Revision: cluster.Is[int64](10)}, db: appliedUpTo(4, 15)},
				y:        &source{Candidate: Candidate{ID: "y", Kind: FromSurvivor, Member: "m1", Revision: cluster.Is[int64](10)}, wal: stoppedMember("m1")},
			}
			s.v.Facts.At = noon
			setup(s)
			change(s)
			if got := decide(s); got != want {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		}
	}
}

// stoppedMember returns a member whose WAL has entries 1-10 in term 2 and 11-30 in term 4.
// It has committed entry 20, and applied entry 15.
func stoppedMember(name string) view.Member {
	log := cluster.Log{FirstIndex: 1, LastIndex: 30, LastTerm: 4, Commit: 20, Intact: true, Terms: []cluster.TermStart{{Term: 2, From: 1}, {Term: 4, From: 11}}}
	m := view.Member{Config: cluster.Member{Name: name}}
	m.Facts.Disk = cluster.Is(cluster.DataDir{State: cluster.DirData, ClusterID: cluster.Is[cluster.ID](1), MemberID: cluster.Is[cluster.ID](7),
		Log: cluster.Is(log), DB: cluster.Is(appliedUpTo(4, 15))})
	return m
}

// appliedUpTo returns a db at revision 10 that lists a stoppedMember.
func appliedUpTo(term, index uint64) cluster.DB {
	return cluster.DB{Term: term, ConsistentIndex: index, Revision: 10, Members: []cluster.MemberEntry{{ID: 7}}}
}

func dirOf(x *source) *cluster.DataDir             { return &x.wal.Facts.Disk.Value }
func walOf(x *source) *cluster.Log                 { return &dirOf(x).Log.Value }
func addDamage(x *source, kind cluster.DamageKind) { dirOf(x).Damage = []cluster.Damage{{Kind: kind}} }
func setBackup(x *source, b cluster.BackupFacts) {
	x.Kind, x.vault = FromVault, []*cluster.BackupFacts{&b}
}

// restoreByHand adds a member that shows a restore which Salvor has not made.
func (s *scene) restoreByHand() {
	m := stoppedMember("restored")
	m.Facts.Disk.Value.Log.Value.Restored = 3
	s.v.Members = append(s.v.Members, m)
}

func (s *scene) setBuiltBySalvor() {
	s.v.Facts.Hosts = []cluster.HostFacts{{BuiltClusters: []cluster.ID{1}}}
}

func (s *scene) addWitness(revision int64, at time.Time, final bool) {
	s.v.Facts.Hosts = append(s.v.Facts.Hosts, cluster.HostFacts{Witnesses: []cluster.WitnessFacts{{Revision: cluster.Is(revision), At: at, Final: final}}})
}
