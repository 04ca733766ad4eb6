package execute

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

type startCanary struct{ action.StartCanary }

func (startCanary) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

// rejectedAnnotation on the canary's Service records why the cluster does not admit the canary pod.
const rejectedAnnotation = canary.Label + "/refused"

func (a startCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
	runtime, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer runtime.Close()
	image, err := runtime.PauseImage(ctx)
	if err != nil {
		return nil, err
	}
	return nil, env.retryAPI(ctx, editTimeout, func(ctx context.Context, c *client.Client) error { return a.create(ctx, c, image) })
}

// create creates the canary's objects. If a dry run shows that the cluster would reject the pod, it
// creates only the Service, with the reason in an annotation for WalkCanary.
func (a startCanary) create(ctx context.Context, c *client.Client, image string) error {
	var edited Edited
	way := canary.Way{Name: a.Name}
	service, pod := way.AddService(), way.AddPod("any", cluster.DefaultStateDir, image)
	_, _, err := c.Create(ctx, pod.Object.Collection(), pod.Body, client.WriteOptions{Manager: "salvor", Dry: true})
	if refusedByPolicy(err) && !client.HasStatus(err, http.StatusInternalServerError) { // an unresponsive webhook is a real failure
		edit.Edit{Fields: []edit.Field{edit.Force(err.Error(), "metadata", "annotations", rejectedAnnotation)}}.Apply(service.Body)
		return edited.apply(ctx, c, service)
	}
	if err != nil {
		return err
	}
	if err := edited.apply(ctx, c, service); err != nil {
		return err
	}
	services, err := c.List(ctx, "/api/v1/services")
	classes, failed := c.List(ctx, "/apis/networking.k8s.io/v1/ingressclasses")
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	edits := way.Find(services, classes)
	for i, name := range slices.Sorted(maps.Keys(a.Programs)) {
		edits = append(edits, way.AddDeployment(i, way.AddPod(name, a.Programs[name], image)))
	}
	for _, e := range edits {
		err = errors.Join(err, edited.apply(ctx, c, e))
	}
	return err
}

type endCanary struct{ action.EndCanary }

func (endCanary) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a endCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.retryAPI(ctx, editTimeout, func(ctx context.Context, c *client.Client) (remaining error) {
		for _, r := range canary.Resources() {
			all, err := c.Metadata(ctx, r.Collection()+"?labelSelector="+url.QueryEscape(canary.Label+"="+a.Name))
			remaining = errors.Join(remaining, err)
			for _, o := range all {
				r.Name = edit.Text(o, "metadata", "name")
				_, err := c.Do(ctx, http.MethodDelete, r.Path()+"?propagationPolicy=Background&gracePeriodSeconds=0", nil, nil)
				// Even a successful delete counts as a failure, so that the retries end only on empty lists.
				remaining = errors.Join(remaining, cmp.Or(err, i18n.Errorf("%s still exists", r)))
			}
		}
		return remaining
	})
}
