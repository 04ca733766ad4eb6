package backup

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func TestTally(t *testing.T) {
	type hash = datadir.RecordHash
	hashes := map[rune]cluster.Known[hash]{
		'a': cluster.Is(hash{Sum: 1}), 'b': cluster.Is(hash{Sum: 2}), 'c': cluster.Is(hash{Sum: 3}),
		'L': cluster.Is(hash{Sum: 4, CompactRevision: 5}), 'C': cluster.Is(hash{Compacted: true}), 'D': cluster.Is(hash{Damaged: true}),
	}
	// Each letter is a member. L has a later compaction, C is compacting, D is damaged, and ? is unknown.
	for members, want := range map[string]string{
		"aaa":   "[0 1 2] [] majority=true settled=true",
		"baa":   "[1 2] [0] majority=true settled=true",
		"Daa":   "[1 2] [0] majority=true settled=true",
		"DDa":   "[2] [0 1] majority=false settled=true",
		"ab?":   "[0] [1] majority=false settled=true",
		"abc":   "[0] [1 2] majority=false settled=true",
		"a??":   "[0] [] majority=false settled=true",
		"aLa":   "[0 2] [] majority=true settled=false",
		"CCa":   "[2] [] majority=false settled=false",
		"aabb":  "[0 1] [2 3] majority=false settled=true",
		"bbaaa": "[2 3 4] [0 1] majority=true settled=true",
	} {
		var all []memberHash
		for i, letter := range members {
			all = append(all, memberHash{liveSource(fmt.Sprint(i), 1, 9, nil), hashes[letter]})
		}
		c, settled := tally(all, 9, len(members))
		if got := fmt.Sprintf("%v %v majority=%t settled=%t", c.Agreed, c.Differing, c.HasMajority(), settled); got != want {
			t.Errorf("%s: got %s, want %s", members, got, want)
		}
	}
}

func TestMemberWithAnExtraWriteIsOutOfStep(t *testing.T) {
	idle := func(s *source) { s.live.Idle, s.live.AppliedIndex = true, 20 }
	all := []source{liveSource("a", 1, 8, idle), liveSource("b", 1, 7, idle), liveSource("c", 1, 7, idle)}
	reference := referenceMember(all, 3)
	if reference.Revision != 7 || !isOutOfStep(all[0].live, reference) || isOutOfStep(all[1].live, reference) {
		t.Errorf("got revision %d, want 7 and only member a out of step", reference.Revision)
	}
}

func TestProofComparesTheSnapshotWithTheMajority(t *testing.T) {
	packed, err := os.ReadFile(filepath.Join("..", "etcd", "datadir", "internal", "bolt", "testdata", "3.6.16.db.gz"))
	must(t, err)
	z, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	content, err := io.ReadAll(z)
	must(t, err)
	image := filepath.Join(t.TempDir(), "image.db")
	must(t, os.WriteFile(image, content, 0o600))
	db, err := datadir.ReadMetadata(t.Context(), image)
	must(t, err)
	h, err := datadir.HashRecords(t.Context(), image, db.Revision)
	must(t, err)
	for sum, want := range map[uint32]string{h.Sum: ProofMajority, h.Sum + 1: ProofMinority} {
		x := testRestore{proof: catalog.Proof{Passed: true}}
		x.entry.Manifest.Comparison = &catalog.Comparison{Revision: db.Revision, Voters: 3, Agreed: []string{"a", "b"}, Hash: sum, CompactRevision: h.CompactRevision}
		must(t, x.checkMajority(t.Context(), image))
		if x.proof.Notes[0].Code != want || x.proof.Passed != (want == ProofMajority) {
			t.Errorf("got %+v, want %s", x.proof, want)
		}
	}
}
