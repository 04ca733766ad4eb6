package collect

import (
	"bytes"
	"context"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// TraceRequest names the point in a history that a member is compared with.
type TraceRequest struct {
	// Entry is the last raft entry of that history, as far as it is known, and Revision its last revision.
	Entry    catalog.RaftEntry `json:"entry"`
	Revision int64             `json:"revision"`
	// MinBump is the least lead over Revision that may come from a revision bump, rather than from writes.
	MinBump int64 `json:"minBump"`
}

// Trace is what a serving member shows about where its data comes from.
type Trace struct {
	// Live was read after a linearizable read, so it includes every write from before the request.
	Live cluster.LiveMember `json:"live"`
	// Sum is the digest of the member's entry with the requested index, or "" if its WAL does not have it.
	Sum string `json:"sum,omitempty"`
	// Start is an upper bound for the revision at which the WAL began, which after a restore is that of the
	// snapshot plus any bump. It is 0 if it is unknown, or if Sum is the requested one.
	Start int64 `json:"start,omitempty"`
	// Bumped is true if Start is far ahead of the requested revision, and no key was written in between.
	Bumped bool `json:"bumped,omitempty"`
}

// TraceHistory compares a serving member with a point in a history. It fails if the member has no quorum.
// What cannot be read from its WAL is left out.
func TraceHistory(ctx context.Context, cfg cluster.Config, member string, q TraceRequest) (t Trace, err error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return t, err
	}
	defer c.Close()
	if _, _, err := c.Read(ctx, raftlog.TimelineKey); err != nil && !c.Linearizable(ctx).Value { // the user may lack the permission
		return t, err
	}
	if t.Live, err = c.Status(ctx); err != nil {
		return t, err
	}
	m, _ := cfg.Member(member)
	wal := memberWAL{m.WAL(), t.Live}
	if q.Entry.Index > 0 {
		t.Sum = wal.sum(q.Entry.Index)
	}
	if hasEntry := t.Sum != "" && t.Sum == q.Entry.Sum; hasEntry || q.Revision == 0 {
		return t, nil
	}
	t.Start = wal.startRevision(ctx, c)
	if cluster.WithoutBump(t.Start, q.Revision)-q.Revision >= q.MinBump {
		written, err := c.HasKeyModifiedIn(ctx, q.Revision, t.Start)
		t.Bumped = err == nil && !written
	}
	return t, ctx.Err()
}

// memberWAL reads the applied entries of a running member.
type memberWAL struct {
	dir  string
	live cluster.LiveMember
}

// read returns entries from an index on, up to roughly limit bytes. It returns none if the WAL lacks that index.
func (w memberWAL) read(from uint64, limit int) []walstream.Entry {
	f := walstream.Follow(w.live.ClusterID, from, w.dir)
	defer f.Close()
	entries, err := f.Read(walstream.Applied{Index: w.live.AppliedIndex, Term: w.live.Term}, limit)
	if err != nil || len(entries) == 0 || entries[0].Index != from {
		return nil
	}
	return entries
}

func (w memberWAL) sum(index uint64) string {
	if entries := w.read(index, 1); len(entries) > 0 {
		return raftlog.Entry(entries[0]).Sum()
	}
	return ""
}

// The search for the revision at which a WAL began reads startBytes of entries and up to startKeys keys.
// It ends early after startMatches of them.
const (
	startBytes   = 4 << 20
	startKeys    = 500
	startMatches = 8
)

// startRevision returns an upper bound for the revision at which the WAL began, or 0. A WAL has no
// revisions, but a key that still has the value of one of its first writes shows the revision of that write.
func (w memberWAL) startRevision(ctx context.Context, c *etcd.Client) int64 {
	entries := w.read(1, startBytes)
	if len(entries) == 0 {
		return 0
	}
	puts := firstPuts(entries)
	// An entry adds one revision at most, so a key from before that has its value by coincidence.
	earliest := w.live.Revision - int64(w.live.Index)
	start, matches := w.live.Revision, 0
	for _, put := range puts {
		now, found, err := c.At(ctx, string(put.Key), 0)
		if err != nil {
			return 0
		}
		if found && now.Modified > earliest && bytes.Equal(now.Value, put.Value) {
			start, matches = min(start, max(1, now.Modified-1-put.after)), matches+1
		}
		if matches == startMatches {
			break
		}
	}
	if readAll := len(puts) < startKeys && entries[len(entries)-1].Index == w.live.AppliedIndex; matches == 0 && !readAll {
		return 0
	}
	return start
}

// earlyPut is one of the first puts in a WAL.
type earlyPut struct {
	walstream.Write
	// after counts the earlier entries with an unconditional put, each of which has added a revision.
	after int64
}

// firstPuts returns the first puts in the entries. It leaves out the keys of the agents and of the API
// server's compactor, because they try to write values that are already there.
func firstPuts(entries []walstream.Entry) (puts []earlyPut) {
	var after int64
	for _, e := range entries {
		writes, before := e.Writes(), len(puts)
		for _, w := range writes {
			mayRepeat := strings.HasPrefix(string(w.Key), "/salvor/") || string(w.Key) == "compact_rev_key"
			if !w.Delete && !mayRepeat && len(puts) < startKeys {
				puts = append(puts, earlyPut{w, after})
			}
		}
		if len(puts) > before && len(writes) == 1 && writes[0].Guard < 0 {
			after++
		}
	}
	return puts
}
