package execute

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// releaseTimeout is short, because the controllers wait for this step, and a lease expires by itself after 15s.
const releaseTimeout = 3 * time.Second

// LeasesReleased is the result of ReleaseLeases.
type LeasesReleased struct {
	Released []string `json:"released,omitempty"`
	// Note says why a lease was left to expire.
	Note string `json:"note,omitempty"`
}

type releaseLeases struct{ action.ReleaseLeases }

func (releaseLeases) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a releaseLeases) do(ctx context.Context, env Env, _ Progress) (any, error) {
	limited, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	var out LeasesReleased
	err := env.retryAPI(limited, 0, func(ctx context.Context, c *client.Client) (failed error) {
		for _, name := range []string{string(cluster.RoleControllerManager), string(cluster.RoleScheduler)} {
			released, err := a.release(ctx, c, name)
			if failed = errors.Join(failed, err); released {
				out.Released = append(out.Released, name)
			}
		}
		return failed
	})
	if err != nil {
		out.Note = err.Error()
	}
	return out, ctx.Err()
}

// release clears a lease's holder, as a leader does that exits cleanly. It leaves a lease that has been
// written since the rebuild, because a resume may get here after the controllers have started.
func (a releaseLeases) release(ctx context.Context, c *client.Client, name string) (bool, error) {
	path := client.ElectionLeasePath(name)
	lease, found, err := c.Object(ctx, path)
	hostname, _, _ := strings.CutLast(edit.Text(lease, "spec", "holderIdentity"), "_") // a UUID follows
	if !found || !slices.Contains(a.Hostnames, hostname) {
		return false, err
	}
	revision, err := strconv.ParseInt(edit.Text(lease, "metadata", "resourceVersion"), 10, 64)
	if err != nil {
		return false, err
	}
	if old, err := c.WatchTooOld(ctx, revision); !old {
		return false, err
	}
	edit.Edit{Fields: []edit.Field{edit.Force("", "spec", "holderIdentity")}}.Apply(lease)
	_, _, err = c.Replace(ctx, path, lease, client.WriteOptions{Manager: "salvor"})
	return err == nil, err
}
