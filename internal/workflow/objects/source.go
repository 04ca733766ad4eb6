package objects

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
)

// Options configure Open. The zero value is enough for a local file or directory.
type Options struct {
	// Revision selects the revision to read. Zero means the newest.
	Revision int64
	// DeletedBy makes a source of the form vault:…@delete/… ignore the deletions after that time.
	DeletedBy time.Time
	// ListWithin is the timeout for listing a vault target. Zero selects the default.
	ListWithin time.Duration
	// Resources lists the only resources that are needed, as RESOURCE.GROUP or *.GROUP. It saves requests
	// to a managed cluster; other sources ignore it.
	Resources []string
	// OnlyKey is the only key that is needed, if there is one. A running member then leaves out most others.
	OnlyKey string
	// WALDir is the WAL directory of a data dir, if it is separate.
	WALDir string
	// Scratch is the directory for temporary copies. Empty means the system's temporary directory.
	Scratch string
	// WithoutLog makes vault:newest the newest backup alone. It is for finding deleted objects, which the
	// end of the shipped log lacks too.
	WithoutLog bool
	// AllowDamage opens a source that fails its checksum, with a warning. Info then says that it is unproven.
	AllowDamage bool
	// Stdin, ForRecovery and AllDataDirs are as in opener.Options.
	Stdin                    io.Reader
	ForRecovery, AllDataDirs bool
	// EncryptionConfig is the path of the API server's encryption configuration. By default the keys come
	// from the backup, or else from the hosts.
	EncryptionConfig string
	// TokenFile has the server token that opens the bootstrap data of k3s or RKE2. By default the token comes
	// from the backup, this machine or the hosts.
	TokenFile string
	// Config loads salvor.yaml. It is called only if needed: for the vault, for sources on the hosts, and
	// for the hosts' encryption keys.
	Config func() (cluster.Config, error)
	// Fleet returns the hosts of a configuration.
	Fleet func(cluster.Config) (*rpc.Fleet, error)
	// Remark receives progress messages and warnings. It may be nil.
	Remark func(i18n.Text)
}

// records provides a source's key-value pairs in key order. It is a db or a spool.
type records interface {
	Keys(prefix, from string, visit func(key []byte) bool)
	Each(ctx context.Context, prefix, from string, visit func(kv *mvccpb.KeyValue) error) error
	Close()
}

// Source is an open source of objects. It is safe for concurrent use.
type Source struct {
	records records
	info    Info
	keys    *keyring
	prefix  kube.Prefix
	// description is the discovery data that api.Describe packed.
	description []byte
	served      bool
	excluded    []string
	pinned      cluster.Source
	terminating []string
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

// Open opens a source by name; docs/guides/browse.md lists the forms. It reads the whole source once
// and keeps the keys in memory, but not the values. The caller must close the source.
func Open(ctx context.Context, name string, o Options) (*Source, error) {
	o.Scratch = durable.LargeTempDir(o.Scratch)
	keys, err := newKeyring(ctx, o)
	if err != nil {
		return nil, err
	}
	s := &Source{keys: keys, info: Info{Source: name}}
	source := Parse(name)
	if isUploaded(source) {
		source.Kind = cluster.SourceFile // it is downloaded first
	}
	switch source.Kind {
	case cluster.SourceLive, cluster.SourceSurvivor, cluster.SourceSnapshot, cluster.SourceCopy:
		err = s.openOnHost(ctx, source, o)
	case cluster.SourceQuorum, cluster.SourceDisks:
		err = i18n.Errorf("%s refers to several members: use survivor:MEMBER for one of them, or live for the running cluster", source)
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
	s.findPrefix(o)
	if err := keys.useBootstrap(ctx, s.records, o.TokenFile); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if s.info.At.IsZero() || s.info.Estimated {
		if err := s.estimateTime(ctx); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// Close releases the source's files and memory.
func (s *Source) Close() error {
	s.records.Close()
	return nil
}

// Info describes a source and the point in time that it shows.
type Info struct {
	// Source is the name under which the source was opened. What describes it in English, for example
	// "backup 20260102T030405Z-ab12 of cluster prod".
	Source string `json:"source"`
	What   string `json:"what"`
	// WhatText is What as a translatable message.
	WhatText i18n.Text `json:"whatText,omitzero"`
	// Revision is the etcd revision. It is absent for a Velero tarball.
	Revision int64 `json:"revision,omitempty"`
	// At is the time of the data, or absent if it is unknown. Estimated is true if the time was not
	// recorded, and was derived from the newest Lease renewal or the file's modification time.
	At        time.Time `json:"at,omitzero"`
	Estimated bool      `json:"estimated,omitempty"`
	// Unread lists the resources that the API server did not return in full, such as "deployments.apps" or "*.apps".
	Unread []string `json:"unread,omitempty"`
	// Prefix is the API server's --etcd-prefix, if that is not /registry.
	Prefix string `json:"etcdPrefix,omitempty"`
	// Unproven is set if the source has failed its checksum, so that any value may be wrong. It says why, in English.
	Unproven string `json:"unproven,omitempty"`
	// UnprovenText is Unproven as a translatable message.
	UnprovenText i18n.Text `json:"unprovenText,omitzero"`
	// UntrustedSigner is the key that signed the backup, if only the vault itself vouches for that key.
	UntrustedSigner string `json:"untrustedSigner,omitempty"`
}

func (m *Info) setUnproven(why i18n.Text) { m.Unproven, m.UnprovenText = why.String(), why }

func (m *Info) describe(what i18n.Text) { m.What, m.WhatText = what.String(), what }

// Info describes the source.
func (s *Source) Info() Info { return s.info }

// Pinned returns a name that always selects the data of this source, even if it was opened by a name
// such as vault:newest@10m. It is zero unless the source is in the vault.
func (s *Source) Pinned() cluster.Source { return s.pinned }

// Terminating returns the namespaces that are being deleted at a recovery point.
func (s *Source) Terminating() []string { return s.terminating }

// Served reports whether the source has objects as an API server returns them, not as etcd stores them.
func (s *Source) Served() bool { return s.served }

// Described returns a discovery or OpenAPI document of the source's API server, by its name in
// package api. It returns nil if the document was not saved. Only backups have these documents, and
// older ones do not.
func (s *Source) Described(name string) ([]byte, error) { return api.ReadDocument(s.description, name) }

// Each visits the objects whose key starts with prefix, in key order. An empty prefix selects all.
// It skips keys that an API server does not serve, such as range allocations and master leases. If
// visit returns an error, Each stops and returns it unchanged.
func (s *Source) Each(ctx context.Context, prefix string, visit func(Object) error) error {
	return s.EachFrom(ctx, prefix, "", visit)
}

// EachFrom is like Each, but skips the keys before from.
func (s *Source) EachFrom(ctx context.Context, prefix, from string, visit func(Object) error) error {
	if prefix == "" {
		prefix = kube.Root
	}
	decrypt := s.keys.decrypter(ctx)
	// AES-GCM authenticates the key under which a value is stored.
	decryptStored := func(key string, value []byte) ([]byte, error) { return decrypt(s.prefix.Stored(key), value) }
	return s.records.Each(ctx, s.prefix.Stored(prefix), s.prefix.Stored(from), func(kv *mvccpb.KeyValue) error {
		o, ok := read(s.prefix.Standard(string(kv.Key)), kv.Value, kv.CreateRevision, kv.ModRevision, decryptStored)
		if !ok {
			return nil
		}
		return visit(o)
	})
}

// Records visits every key-value pair in key order, exactly as stored. That includes encrypted
// values and, for a whole db, keys that do not belong to Kubernetes.
func (s *Source) Records(ctx context.Context, visit func(*mvccpb.KeyValue) error) error {
	return s.records.Each(ctx, "", "", visit)
}

// Keys visits the keys that start with prefix in order, without reading the values, until visit
// returns false. A key is valid only during the call.
func (s *Source) Keys(prefix string, visit func(key []byte) bool) {
	if s.prefix.IsDefault() {
		s.records.Keys(prefix, "", visit)
		return
	}
	s.records.Keys(s.prefix.Stored(prefix), "", func(key []byte) bool { return visit([]byte(s.prefix.Standard(string(key)))) })
}

// Get returns the object with a key, and whether it exists.
func (s *Source) Get(ctx context.Context, key string) (Object, bool, error) {
	var found Object
	err := s.EachFrom(ctx, key, "", func(o Object) error {
		if o.Key == key {
			found = o
		}
		return errStop
	})
	if errors.Is(err, errStop) {
		err = nil
	}
	return found, found.Key != "", err
}

var errStop = i18n.Errorf("iteration stopped")
