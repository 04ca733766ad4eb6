package objects

import (
	"context"
	"errors"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
)

// Options say what a source may need beside its name. The zero value does for a
// file or a folder.
type Options struct {
	// Revision asks for the objects as they were then; 0 is the newest.
	Revision int64
	// WALDir is the folder of a data dir's log, where the data dir does not hold it.
	WALDir string
	// Scratch is the folder for copies; empty is the system's temporary folder.
	Scratch string
	// EncryptionConfig is a file with the API server's keys. Without it the
	// backup's own are taken, or those of the machines.
	EncryptionConfig string
	// Config gives salvor.yaml. It is asked only for a source that needs it: the
	// vault, the living etcd, and the machines' keys for encrypted values.
	Config func() (cluster.Config, error)
	// Fleet reaches the machines of a configuration.
	Fleet func(cluster.Config) (*rpc.Fleet, error)
	// Remark takes a line for people, about what is done meanwhile; nil drops it.
	Remark func(string)
}

// records is where a source's records lie, by key: a db, or a spool.
type records interface {
	Keys(prefix, from string, visit func(key []byte) bool)
	Each(ctx context.Context, prefix, from string, visit func(kv *mvccpb.KeyValue) error) error
	Close()
}

// Source is what Open has opened. It may be used by many goroutines at once.
type Source struct {
	records records
	moment  Moment
	keys    *keyring
	// description is what api.Describe has packed.
	description []byte
}

// Parse is cluster.ParseSource, except that an existing path takes precedence over a name
// from a diagnosis. A directory called "disks" can therefore be read.
func Parse(name string) cluster.Source {
	source := cluster.ParseSource(name)
	reserved := source.Kind == cluster.SourceLive || source.Kind == cluster.SourceVault || source.Kind == cluster.SourceVelero
	if _, err := os.Stat(name); name == "" || err == nil && !reserved {
		return cluster.Source{Kind: cluster.SourceFile, Name: name}
	}
	return source
}

// Open opens a source by name; docs/BROWSE.md lists the forms. It reads the whole source once
// and keeps the keys in memory, but not the values. The caller must close the source.
func Open(ctx context.Context, name string, o Options) (*Source, error) {
	o.Scratch = datadir.TempDir(o.Scratch)
	keys, err := newKeyring(o)
	if err != nil {
		return nil, err
	}
	s := &Source{keys: keys, moment: Moment{Source: name}}
	switch source := Parse(name); source.Kind {
	case cluster.SourceLive, cluster.SourceSurvivor, cluster.SourceSnapshot, cluster.SourceCopy:
		err = s.openOnHost(ctx, source, o)
	case cluster.SourceQuorum, cluster.SourceDisks:
		err = i18n.Errorf("%s stands for several members: use survivor:MEMBER for one of them, or live for the running cluster", source)
	case cluster.SourceRemains:
		err = i18n.Errorf("%s is a damaged db: run `salvor snapshot salvage --last-resort` on its host, and use the resulting file", source)
	case cluster.SourceVault:
		err = s.openBackup(ctx, source.Name, o)
	case cluster.SourceVelero:
		err = s.openVelero(ctx, source.Name, o)
	default:
		err = s.openFiles(ctx, name, o)
	}
	if err != nil {
		return nil, err
	}
	if s.moment.At.IsZero() || s.moment.Estimated {
		if err := s.estimate(ctx); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// Close gives back files and memory.
func (s *Source) Close() error {
	s.records.Close()
	return nil
}

// Moment is when and what a source shows.
type Moment struct {
	// Source is the name that Open was given; What says it in words: "backup
	// 20260102T030405Z-ab12 of cluster prod".
	Source string `json:"source"`
	What   string `json:"what"`
	// Revision is etcd's; 0 for a Velero tarball, which knows none.
	Revision int64 `json:"revision,omitempty"`
	// At is when the objects were so; zero where nothing tells. Estimated: no
	// record holds the time, and the objects' own newest time stamp is given.
	At        time.Time `json:"at,omitzero"`
	Estimated bool      `json:"estimated,omitempty"`
}

// Moment tells what the source shows.
func (s *Source) Moment() Moment { return s.moment }

// Described gives a part of what the source's own API server said of itself, by the names
// of package api: discovery and OpenAPI. It is nil where nobody kept that: only backups
// have it, and older ones lack it.
func (s *Source) Described(name string) ([]byte, error) { return api.Described(s.description, name) }

// Each visits the objects whose key begins with prefix, in the order of their keys;
// the empty prefix is for all. Only what an API server serves is visited: no range
// allocations, no leases of API servers. An error of visit ends it and is returned as
// it is.
func (s *Source) Each(ctx context.Context, prefix string, visit func(Object) error) error {
	return s.EachFrom(ctx, prefix, "", visit)
}

// EachFrom is Each that leaves out the keys before from.
func (s *Source) EachFrom(ctx context.Context, prefix, from string, visit func(Object) error) error {
	if prefix == "" {
		prefix = kube.Root
	}
	return s.records.Each(ctx, prefix, from, func(kv *mvccpb.KeyValue) error {
		o, ok := read(string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision, s.keys.decrypt(ctx))
		if !ok {
			return nil
		}
		return visit(o)
	})
}

// Records visits all that the source has, as it is stored and in the order of the keys:
// also what is encrypted, and of a whole db what is not Kubernetes'.
func (s *Source) Records(ctx context.Context, visit func(*mvccpb.KeyValue) error) error {
	return s.records.Each(ctx, "", "", visit)
}

// Keys visits the keys that begin with prefix, in order and without reading any object,
// until visit says no. A key is valid during the call only.
func (s *Source) Keys(prefix string, visit func(key []byte) bool) {
	s.records.Keys(prefix, "", visit)
}

// Get reads one object by its key; false: it was not there.
func (s *Source) Get(ctx context.Context, key string) (Object, bool, error) {
	var found Object
	err := s.EachFrom(ctx, key, "", func(o Object) error {
		if o.Key == key {
			found = o
		}
		return errEnough
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return found, found.Key != "", err
}

var errEnough = i18n.Errorf("enough")
