package observe

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// hashCounter is a host with one member that counts the hash requests.
type hashCounter struct {
	inUse        int64
	asked, alone *atomic.Int32
}

func (h hashCounter) Observe(_ context.Context, _ cluster.Config) (cluster.HostFacts, error) {
	return cluster.HostFacts{Reached: cluster.Is(cluster.HostInfo{}), Members: []cluster.MemberFacts{{Name: "m", Live: cluster.Is(cluster.LiveMember{Revision: 9, DBInUse: h.inUse})}}}, nil
}

func (h hashCounter) Changes(context.Context, cluster.Config, []int64) (map[string][]cluster.Changes, error) {
	return nil, nil
}

func (h hashCounter) HashAt(_ context.Context, _ cluster.Config, _ string, revision int64) (cluster.HashKV, error) {
	if h.alone.Add(1) > 1 {
		h.asked.Add(100)
	}
	defer h.alone.Add(-1)
	time.Sleep(20 * time.Millisecond)
	h.asked.Add(1)
	return cluster.HashKV{Revision: revision, Hash: 7}, nil
}

func (h hashCounter) Live(context.Context, cluster.Config, string) (cluster.Known[cluster.LiveMember], error) {
	return cluster.Known[cluster.LiveMember]{}, errors.New("asked once")
}

func (h hashCounter) Glance(context.Context, cluster.Config, string) (cluster.Known[cluster.DataDir], error) {
	return cluster.Known[cluster.DataDir]{}, errors.New("no files")
}

// TestLargeMembersAreNotHashed checks that hashes, which block writes, are requested only for small
// members or on demand, and from one member at a time.
func TestLargeMembersAreNotHashed(t *testing.T) {
	for _, c := range []struct {
		name    string
		largest int64
		wanted  Hashes
		asked   int32
		why     string
	}{
		{"small", 1 << 20, HashSmall, 3, ""},
		{"large", 3 << 30, HashSmall, 0, "3072 MiB"},
		{"large, asked for", 3 << 30, HashAll, 3, ""},
		{"small, repeated observation", 1 << 20, HashNone, 0, "repeated observation"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var asked, alone atomic.Int32
			var hosts []Target
			for _, size := range []int64{1 << 20, c.largest, 1 << 20} {
				hosts = append(hosts, Target{Asker: hashCounter{size, &asked, &alone}})
			}
			f := Gather(t.Context(), cluster.Config{}, hosts, time.Now(), 5*time.Second, c.wanted)
			if asked.Load() != c.asked {
				t.Errorf("asked %d times (plus 100 for each overlap), want %d", asked.Load(), c.asked)
			}
			for _, h := range f.Hosts {
				l := h.Members[0].Live.Value
				if l.CommonHash.OK != (c.asked > 0) || !strings.Contains(l.HashSkipped, c.why) || (c.why == "") != (l.HashSkipped == "") {
					t.Errorf("hash %+v, skipped %q", l.CommonHash, l.HashSkipped)
				}
			}
		})
	}
}

func (h hashCounter) HashFile(_ context.Context, _ cluster.Config, _ string, revision int64) (cluster.HashKV, error) {
	return cluster.HashKV{Revision: revision, Hash: 8}, nil
}

func TestLargeMembersAreComparedBeforeOneIsCopied(t *testing.T) {
	var asked, alone atomic.Int32
	large := Target{Asker: hashCounter{3 << 30, &asked, &alone}}
	f := Gather(t.Context(), cluster.Config{Members: make([]cluster.Member, 3)}, []Target{large, large}, time.Now(), 5*time.Second, HashSmall)
	for _, h := range f.Hosts {
		if hash := h.Members[0].Live.Value.CommonHash; hash.Value.Hash != 8 || asked.Load() > 0 {
			t.Errorf("got %+v after %d requests that block writes, want the hash of the file and none", hash, asked.Load())
		}
	}
}

// compactedMember declines to hash its data.
type compactedMember struct{ hashCounter }

func (compactedMember) HashAt(context.Context, cluster.Config, string, int64) (cluster.HashKV, error) {
	return cluster.HashKV{}, errors.New("required revision has been compacted")
}

func TestFilesAreComparedIfEtcdDeclines(t *testing.T) {
	var asked, alone atomic.Int32
	small := hashCounter{1 << 20, &asked, &alone}
	hosts := []Target{{Asker: small}, {Asker: compactedMember{small}}}
	for _, h := range Gather(t.Context(), cluster.Config{Members: make([]cluster.Member, 3)}, hosts, time.Now(), 5*time.Second, HashSmall).Hosts {
		if hash := h.Members[0].Live.Value.CommonHash; hash.Value.Hash != 8 {
			t.Errorf("got %+v, want the hash of the file from both members", hash)
		}
	}
}
