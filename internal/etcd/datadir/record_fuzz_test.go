package datadir

import (
	"encoding/binary"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"
)

// FuzzRecord compares parseRecord with proto.Unmarshal.
func FuzzRecord(f *testing.F) {
	kv := &mvccpb.KeyValue{Key: []byte("k"), Value: []byte("v"), CreateRevision: 1, ModRevision: 2, Version: 2, Lease: 7}
	seed, err := proto.Marshal(kv)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Add([]byte{})
	f.Add(append(seed, 0x3a, 1, 0))
	f.Fuzz(func(t *testing.T, b []byte) {
		var want mvccpb.KeyValue
		wantErr := proto.Unmarshal(b, &want)
		got, err := parseRecord(b)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%v, want %v", err, wantErr)
		}
		if err != nil {
			return
		}
		if string(got.key) != string(want.Key) || string(got.value) != string(want.Value) || got.create != want.CreateRevision ||
			got.mod != want.ModRevision || got.version != want.Version || got.lease != want.Lease ||
			got.unknown != (len(want.ProtoReflect().GetUnknown()) > 0) {
			t.Fatalf("%+v, want %v", got, &want)
		}
	})
}

// FuzzRevision parses the input as a record key. Any accepted key must match etcd's parser and
// encode back to the same bytes.
func FuzzRevision(f *testing.F) {
	for _, r := range []struct{ main, sub int64 }{{1, 0}, {2, 1}, {1 << 40, 3}} {
		b := mvcc.NewRevBytes()
		b = mvcc.RevToBytes(mvcc.Revision{Main: r.main, Sub: r.sub}, b)
		f.Add(b)
		f.Add(append(b[:17:17], 't'))
	}
	f.Add([]byte("members"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := parseRevision(b)
		if err != nil {
			return
		}
		out := binary.BigEndian.AppendUint64(nil, uint64(r.main))
		out = binary.BigEndian.AppendUint64(append(out, '_'), uint64(r.sub))
		if r.tombstone {
			out = append(out, 't')
		}
		theirs := mvcc.BytesToBucketKey(b)
		if string(out) != string(b) || theirs.Main != r.main || theirs.Sub != r.sub || mvcc.IsTombstone(b) != r.tombstone {
			t.Fatalf("%x is read as %+v, by etcd as %+v", b, r, theirs)
		}
	})
}
