package snapshots

import (
	"cmp"
	"context"
	"encoding/base64"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// storedSecret is a Secret as etcd stores it, with the bootstrap data that has its encryption key.
type storedSecret struct {
	key       string
	value     []byte
	bootstrap bootstrap.Entries
}

// readSecret returns the data of a Secret without an API server. It tries the host's member, running or
// stopped, and then the newest snapshots and copies of its data dir.
func (h Host) readSecret(ctx context.Context, key string) (map[string]string, error) {
	m, _ := h.Config.EmbeddedMember(h.Name)
	s := &storedSecret{key: key, bootstrap: bootstrap.Entries{}}
	if err := s.readFile(ctx, m.DB()); cluster.ReasonOf(err) == cluster.ReasonInUse {
		s.readLive(ctx, m, h.Config.Client)
	}
	if s.value != nil {
		return s.data(h.Tokens())
	}
	for _, path := range h.newestDBs(ctx) {
		if s.readFile(ctx, path) == nil && s.value != nil {
			return s.data(h.Tokens())
		}
	}
	return nil, cmp.Or(ctx.Err(), i18n.Errorf("no readable data on this host contains it; name the source as s3://BUCKET/PREFIX/?endpoint=URL and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))
}

// newestDBs returns the paths of the newest snapshots, and of the dbs in copied data dirs.
func (h Host) newestDBs(ctx context.Context) (paths []string) {
	search := probe.InTime(ctx, emptySearch(), h.newSnapshotSearch)
	h.searchAll(ctx, search, func() bool { return true })
	files, copies, _ := search.found()
	for _, f := range files[:min(len(files), maxCopies)] {
		paths = append(paths, f.path)
	}
	for _, c := range copies {
		paths = append(paths, cluster.CopyFacts{Path: c.path, Bare: c.bare}.DB())
	}
	return paths
}

func (s *storedSecret) add(key, value []byte) error {
	if string(key) == s.key {
		s.value = append([]byte{}, value...)
	}
	s.bootstrap.Add(string(key), value)
	return nil
}

func (s *storedSecret) readFile(ctx context.Context, path string) error {
	s.value, s.bootstrap = nil, bootstrap.Entries{}
	in, err := opener.Open(ctx, path, opener.Options{ForRecovery: true})
	if err != nil {
		return err
	}
	defer in.Close()
	return datadir.EachLive(ctx, in.DB, s.add)
}

// readLive asks a running member. If that fails, the Secret stays unknown.
func (s *storedSecret) readLive(ctx context.Context, m cluster.Member, tls cluster.TLS) {
	ctx, cancel := context.WithTimeout(ctx, probe.LiveTimeout)
	defer cancel()
	c, err := etcd.DialMember(ctx, m, tls)
	if err != nil {
		return
	}
	defer c.Close()
	for _, prefix := range []string{bootstrap.Prefix, s.key} {
		if _, err := c.EachAt(ctx, prefix, 0, func(kv *mvccpb.KeyValue) error { return s.add(kv.Key, kv.Value) }); err != nil {
			return
		}
	}
}

func (s *storedSecret) data(tokens []string) (map[string]string, error) {
	value := s.value
	if kube.IsEncrypted(value) {
		keys, err := s.bootstrap.Encryption(tokens...)
		if err == nil {
			value, err = keys.Decrypt(s.key, value)
		}
		if err != nil {
			return nil, err
		}
	}
	secret, err := api.Decode(value, 0)
	if err != nil {
		return nil, err
	}
	fields, err := api.Map(secret)
	data := map[string]string{}
	for name, encoded := range edit.Map(fields, "data") {
		plain, _ := base64.StdEncoding.DecodeString(edit.Text(encoded)) // the API server has validated it
		data[name] = string(plain)
	}
	return data, err
}
