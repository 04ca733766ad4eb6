package apiwrite

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// rebindTimeout allows for the pods' grace periods.
const rebindTimeout = 5 * time.Minute

// Unbound returns the PVCs that are not bound to their wanted volumes.
func Unbound(ctx context.Context, c *client.Client, all []worklist.Rebinding) (left []worklist.Rebinding, err error) {
	for _, r := range all {
		live, _, err := c.Object(ctx, r.Claim.Path())
		if err != nil {
			return nil, err
		}
		if !hasVolume(live, r.To) || edit.Text(live, "status", "phase") != "Bound" {
			left = append(left, r)
		}
	}
	return left, nil
}

func hasVolume(live, wanted map[string]any) bool {
	return !recreate.Terminating(live) && edit.Text(live, "spec", "volumeName") == edit.Text(wanted, "spec", "volumeName")
}

// Rebind recreates PVCs on other volumes, and retains both volumes. It deletes the pods that use them
// instead of scaling their workloads, which an operator or a GitOps tool would revert. If one of those
// recreates a PVC first, it gets the wanted volume too, because that is reserved for it.
func Rebind(ctx context.Context, c *client.Client, all []worklist.Rebinding, manager string) error {
	b := rebinder{recreate.NewAPI(c), client.WriteOptions{Manager: manager}}
	var waitingFor worklist.Ref
	for range wait.UpTo(ctx, rebindTimeout, 500*time.Millisecond) {
		left, err := Unbound(ctx, c, all)
		if err != nil || len(left) == 0 {
			return err
		}
		waitingFor = left[0].Claim
		if err := b.advance(ctx, left); err != nil && !client.HasStatus(err, http.StatusConflict) {
			return err
		}
	}
	return cmp.Or(ctx.Err(), i18n.Errorf("%s is not bound to its volume after %s: check it with kubectl describe", waitingFor, rebindTimeout))
}

type rebinder struct {
	*recreate.API
	options client.WriteOptions
}

// advance completes each stage for all PVCs before the next, so that no pod starts with a mix of volumes.
func (b rebinder) advance(ctx context.Context, all []worklist.Rebinding) error {
	for _, stage := range []func(context.Context, worklist.Rebinding, map[string]any) error{b.reserve, b.deleteClaim, b.replaceClaim} {
		for _, r := range all {
			live, _, err := b.Live(ctx, r.Claim)
			if err == nil {
				err = stage(ctx, r, live)
			}
			if err != nil {
				return i18n.Errorf("rebind %s: %w", r.Claim, err)
			}
		}
	}
	return nil
}

// reserve checks that a PVC can be moved, and keeps the wanted volume for it.
func (b rebinder) reserve(ctx context.Context, r worklist.Rebinding, live map[string]any) error {
	_, unmanaged, err := b.PodsUsing(ctx, r.Claim)
	if err != nil {
		return err
	}
	if !unmanaged.IsZero() && !hasVolume(live, r.To) {
		return i18n.Errorf("%s", unmanaged)
	}
	ref, _ := worklist.VolumeOf(r.Claim, r.To)
	volume, _, err := b.Live(ctx, ref)
	if err != nil || !recreate.IsAvailableTo(volume, r.Claim) {
		return cmp.Or(err, i18n.Errorf("%s has been deleted or given to another PVC since the plan was made", ref))
	}
	recreate.Retain(volume)
	if uid, _ := recreate.Identity(live); uid == "" || uid != edit.Text(volume, "spec", "claimRef", "uid") { // unless it is being bound
		edit.Map(volume, "spec")["claimRef"] = edit.Object{"apiVersion": "v1", "kind": r.Claim.Kind, "namespace": r.Claim.Namespace, "name": r.Claim.Name}
	}
	_, _, err = b.Replace(ctx, ref.Path(), volume, b.options)
	return err
}

func (b rebinder) deleteClaim(ctx context.Context, r worklist.Rebinding, live map[string]any) error {
	if live == nil || hasVolume(live, r.To) {
		return nil
	}
	if err := retainVolume(ctx, b.API, r.Claim, live, b.options); err != nil || recreate.Terminating(live) {
		return err
	}
	uid, version := recreate.Identity(live)
	return b.Delete(ctx, r.Claim.Path(), uid, version)
}

// replaceClaim deletes the pods that hold up a PVC's deletion, and creates the new PVC once it is gone.
func (b rebinder) replaceClaim(ctx context.Context, r worklist.Rebinding, live map[string]any) error {
	if live == nil {
		_, _, err := b.Create(ctx, r.Claim.Collection(), r.To, b.options)
		if client.HasStatus(err, http.StatusForbidden) && strings.Contains(err.Error(), "exceeded quota") {
			return nil // the quota still counts the deleted PVC
		}
		return err
	}
	if !recreate.Terminating(live) {
		return nil
	}
	pods, _, err := b.PodsUsing(ctx, r.Claim)
	for _, pod := range pods {
		if uid, version := recreate.Identity(pod.Body); err == nil && !recreate.Terminating(pod.Body) {
			err = b.Delete(ctx, pod.Path(), uid, version)
		}
	}
	return err
}
