package agent

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

const tokenInterval = 10 * time.Second

// backUpNewTokens takes a backup whenever the server token is rotated, until ctx is done. The shipped
// log then has bootstrap data that the token in the earlier backups does not decrypt.
func (a *agentWork) backUpNewTokens(ctx context.Context, scheduler *Agent) {
	var known []string
	for range wait.Every(ctx, tokenInterval) {
		entries := bootstrap.Entries{}
		err := anyMember(ctx, cluster.Config{Members: []cluster.Member{a.shipper.Member}, Client: a.shipper.Client}, func(ctx context.Context, c *etcd.Client) error {
			return c.Each(ctx, bootstrap.Prefix, func(key, value []byte) error { entries.Add(string(key), value); return nil })
		})
		if err != nil || len(entries) != 1 { // the member is down, or the rotation is in progress
			continue
		}
		rotated := known != nil && !slices.Equal(known, entries.TokenIDs())
		if known = entries.TokenIDs(); !rotated {
			continue
		}
		a.w.Progress.Log.Info("the server token has changed")
		if err := scheduler.BackUpUnscheduled(ctx, a.shipper.Shipping); err != nil {
			a.w.Progress.Log.Error("cannot back up the new server token; run `salvor backup`: %v", err)
		}
	}
}
