package undelete

import (
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Backups returns the cluster's backups, the newest first. It returns none if there is no vault.
func Backups(ctx context.Context, w *workflow.Workflow) ([]backup.Candidate, error) {
	cfg, err := w.Config()
	if err != nil || cfg.Vault == nil {
		return nil, err
	}
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	all, err := fetch.BackupsOf(ctx, v, catalog.Cluster{Name: cfg.Cluster})
	if err == nil && len(all) == 0 { // a vault that does not respond is not empty
		_, err = v.ListCluster(ctx, cfg.Cluster)
	}
	slices.SortStableFunc(all, func(a, b backup.Candidate) int { return b.Created.Compare(a.Created) })
	return all, err
}

// ListBackup downloads a backup and lists all its objects, except events and leases.
func ListBackup(ctx context.Context, w *workflow.Workflow, id string) (Listing, error) {
	l := Listing{Backup: id}
	s, err := l.open(ctx, w, cluster.VaultSource(id))
	if err != nil {
		return l, err
	}
	defer s.Close()
	l.Since = s.Info().At
	err = s.Each(ctx, "", func(o objects.Object) error {
		if !kube.IsRoutine(o.Key) {
			d := Deleted{Decoded: decode(o)}
			l.Objects = append(l.Objects, Listed{Ref: d.Ref, Routine: d.SkippedByDefault(), key: o.Key, instance: instanceOf(o.Key, o.Stored, o.Created)})
		}
		return nil
	})
	return l, err
}

// open opens a source, and adds its warnings to l.Notes.
func (l *Listing) open(ctx context.Context, w *workflow.Workflow, source cluster.Source) (*objects.Source, error) {
	note := func(t i18n.Text) { l.Notes = append(slices.Clip(l.Notes), t) }
	return objects.Open(ctx, source.String(), objects.Options{Config: w.Config, Fleet: w.Fleet, Remark: note})
}

// Missing returns a backup's listing without the objects that the cluster is known to have, and with
// the namespaces first. It reads all objects of the cluster.
func (l Listing) Missing(ctx context.Context, w *workflow.Workflow) Listing {
	live, err := l.open(ctx, w, cluster.Source{Kind: cluster.SourceLive})
	present := map[string]instance{}
	if err == nil {
		defer live.Close()
		err = live.Records(ctx, func(kv *mvccpb.KeyValue) error {
			key := string(kv.Key)
			present[key] = instanceOf(key, kv.Value, kv.CreateRevision)
			return nil
		})
	}
	var namespaces, others []Listed
	for _, o := range l.Objects {
		if now, ok := present[o.key]; ok && err == nil {
			o.Now, o.Recreated = Exists, now != o.instance
			l.Present = append(l.Present, o)
			continue
		}
		if err == nil && !live.Lacks(o.key) {
			o.Now = Gone
		}
		if o.IsNamespace() {
			namespaces = append(namespaces, o)
		} else {
			others = append(others, o)
		}
	}
	l.Objects, l.NowErr = slices.Concat(namespaces, others), err
	groupByNamespace(l.Objects)
	return l
}

// instance tells apart the objects that have had the same key.
type instance struct {
	created int64
	uid     string
}

// instanceOf prefers the revision of the creation, which needs no decryption. A managed cluster has only UIDs.
func instanceOf(key string, value []byte, created int64) instance {
	if created != 0 {
		return instance{created: created}
	}
	o, _ := kube.Decode(key, value) // an undecodable value has no UID
	return instance{uid: o.UID}
}
