package action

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
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

// KindStartCanary is the Kind of StartCanary.
const KindStartCanary Kind = "start-canary"

// StartCanary creates the canary in kube-system: a Deployment for each of the nodes, a Service and, if
// the cluster has an ingress controller, an Ingress.
type StartCanary struct {
	Name string `json:"name"`
	// Programs maps each node name to the path at which the Salvor binary will be placed.
	Programs map[string]string `json:"programs"`
}

// Kind implements Action.
func (StartCanary) Kind() Kind { return KindStartCanary }

// Risk implements Action.
func (StartCanary) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StartCanary) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, NonAtomic: true, Group: a.Name}
}

// Text implements Action.
func (a StartCanary) Text() i18n.Text {
	return i18n.New("action.start-canary", "Start the canary %s in kube-system on %d {node|nodes}", a.Name, len(a.Programs))
}

func (a StartCanary) undo() []Action { return []Action{EndCanary{a.Name}} }

func (a StartCanary) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}

func (StartCanary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// rejectedAnnotation on the canary's Service records why the cluster does not admit the canary pod.
const rejectedAnnotation = canary.Label + "/refused"

func (a StartCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
func (a StartCanary) create(ctx context.Context, c *client.Client, image string) error {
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

// KindEndCanary is the Kind of EndCanary.
const KindEndCanary Kind = "end-canary"

// EndCanary deletes each object of a canary directly, because garbage collection may be suspended.
type EndCanary struct {
	Name string `json:"name"`
}

// Kind implements Action.
func (EndCanary) Kind() Kind { return KindEndCanary }

// Risk implements Action.
func (EndCanary) Risk() Risk { return RiskNone }

// Traits implements Action.
func (a EndCanary) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, Group: a.Name, CleansUp: true}
}

// Text implements Action.
func (a EndCanary) Text() i18n.Text {
	return i18n.New("action.end-canary", "Delete the canary %s", a.Name)
}

func (a EndCanary) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}

func (EndCanary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a EndCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
