package objects

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// openVelero reads the tarball of a Velero backup, which has a JSON file for each object below
// resources/RESOURCE[.GROUP]/{cluster,namespaces/NAMESPACE}. With the feature
// EnableAPIGroupVersions there is an extra directory level for versions, so an object can have
// several files (github.com/vmware-tanzu/velero pkg/archive, pkg/backup/item_backupper.go).
func (s *Source) openVelero(ctx context.Context, file string, o Options) (err error) {
	if o.Revision != 0 {
		return i18n.Errorf("a Velero tarball has no history: omit the revision")
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return i18n.Errorf("read %s: not a Velero tarball: %w", file, err)
	}
	spool, err := newSpool(o.Scratch)
	if err != nil {
		return err
	}
	if err = s.unpack(ctx, tar.NewReader(z), spool); err == nil {
		_, err = io.Copy(io.Discard, z) // gzip verifies its checksum only at the end
	}
	if err == nil {
		err = spool.finish()
	}
	if err == nil && len(spool.records) == 0 {
		err = i18n.Errorf("not a Velero backup: there are no objects below resources/")
	}
	if err != nil {
		spool.Close()
		return i18n.Errorf("read %s: %w", file, err)
	}
	s.records, s.served = spool, true
	s.info.describe(i18n.Textf("Velero backup %s", file))
	return nil
}

// unpack adds every object in the tarball to the spool. The newest file time becomes the source's
// time.
func (s *Source) unpack(ctx context.Context, t *tar.Reader, to *spool) error {
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		key, rank, ok := veleroKey(h.Name)
		if !ok || h.Typeflag != tar.TypeReg {
			continue
		}
		if h.Size > maxRecord {
			return i18n.Errorf("%s is too large for an object", h.Name)
		}
		value, err := io.ReadAll(t)
		if err != nil {
			return err
		}
		if err := to.add(&mvccpb.KeyValue{Key: []byte(key), Value: value, ModRevision: resourceVersion(value)}, rank); err != nil {
			return err
		}
		if at := h.ModTime.UTC(); at.After(s.info.At) {
			s.info.At = at
		}
	}
}

// veleroKey returns the etcd key for a file in a tarball, and the file's rank among those of the
// same object. The file without a version directory ranks first, and then the preferred version.
func veleroKey(name string) (key string, rank int, ok bool) {
	parts := strings.Split(path.Clean(name), "/")
	if len(parts) < 4 || parts[0] != "resources" || !strings.HasSuffix(name, ".json") {
		return "", 0, false
	}
	resource, group, _ := strings.Cut(parts[1], ".")
	rest := parts[2:]
	if rest[0] != "cluster" && rest[0] != "namespaces" {
		rank = 2
		if strings.HasSuffix(rest[0], "-preferredversion") {
			rank = 1
		}
		rest = rest[1:]
	}
	p := kube.ObjectKey{Resource: kube.ResourcePath(group, resource)}
	switch {
	case len(rest) == 2 && rest[0] == "cluster":
	case len(rest) == 3 && rest[0] == "namespaces":
		p.Namespace = rest[1]
	default:
		return "", 0, false
	}
	p.Name = strings.TrimSuffix(rest[len(rest)-1], ".json")
	return p.String(), rank, true
}

func resourceVersion(value []byte) int64 {
	var o struct {
		Metadata struct {
			ResourceVersion int64 `json:",string"`
		}
	}
	if json.Unmarshal(value, &o) != nil {
		return 0
	}
	return o.Metadata.ResourceVersion
}
