package local

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Changes counts the changes after each of the given revisions, for every member on this host whose
// db is readable.
func Changes(ctx context.Context, cfg cluster.Config, host string, since []int64) map[string][]cluster.Changes {
	out := map[string][]cluster.Changes{}
	here, _ := localHostOf(cfg, host)
	for _, m := range here.members() {
		for _, rev := range since {
			if c, err := datadir.ChangesSince(ctx, m.DB(), rev, datadir.ChangeListOptions{Routine: kube.IsRoutine, Describe: describeChange}); err == nil {
				out[m.Name] = append(out[m.Name], c)
			}
		}
	}
	return out
}

// describeChange adds the details that help to redo a lost change: the object's images, and when it
// was written.
func describeChange(o *cluster.ChangedObject, value []byte) {
	if object, err := kube.Decode(o.Key, value); err == nil {
		o.Written, o.Images = object.Written, typed.Images(value)
		if o.Written.IsZero() {
			o.Written = object.Created
		}
	}
}
