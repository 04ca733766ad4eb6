package objects

import (
	"bytes"
	"context"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// PrefixOf returns the API server's prefix in a snapshot or db. For the default, it reads only a few pages.
func PrefixOf(ctx context.Context, db string) kube.Prefix {
	var finder kube.PrefixFinder
	datadir.SampleKeys(ctx, db, finder.Add)
	return finder.Prefix()
}

// Prefix returns the prefix under which the source's objects are stored. Only Records shows it: all other
// methods take and return keys below kube.Root.
func (s *Source) Prefix() kube.Prefix { return s.prefix }

// findPrefix sets the source's prefix, and says so if it is not the default.
func (s *Source) findPrefix(o Options) {
	var finder kube.PrefixFinder
	s.records.Keys(kube.Root+"namespaces/", "", finder.Add)
	s.records.Keys("/", "", finder.Add)
	if s.prefix = finder.Prefix(); s.prefix.IsDefault() {
		return
	}
	s.info.Prefix = s.prefix.Flag()
	o.remark("%s: the objects are stored under --etcd-prefix=%s", s.info.Source, s.info.Prefix)
	outside := 0
	s.records.Keys("/", "", func(key []byte) bool {
		if !bytes.HasPrefix(key, []byte(s.prefix)) {
			outside++
		}
		return true
	})
	if outside > 0 {
		o.remark("warning: %d {key is|keys are} outside that prefix, and {is|are} not read as objects; `salvor snapshot ls` lists all keys", outside)
	}
}
