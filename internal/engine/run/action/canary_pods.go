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
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

// KindStartCanary names StartCanary.
const KindStartCanary Kind = "start-canary"

// StartCanary makes a Deployment for each of some nodes in kube-system, a Service, and an
// Ingress where the cluster has a controller.
type StartCanary struct {
	Name string `json:"name"`
	// Programs are where Salvor's own will lie, by node.
	Programs map[string]string `json:"programs"`
}

// Kind implements Action.
func (StartCanary) Kind() Kind { return KindStartCanary }

// Risk implements Action.
func (StartCanary) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StartCanary) Traits() Traits {
	return Traits{Asks: cluster.RoleAPIServer, Spare: Dispensable, Partly: true, Whole: a.Name}
}

// Text implements Action.
func (a StartCanary) Text() i18n.Text {
	return i18n.New("action.start-canary", a.Name, len(a.Programs))
}

func (a StartCanary) undo() []Action { return []Action{EndCanary{a.Name}} }

func (a StartCanary) with(host string, l Left) (Action, string) {
	_, host = l.urls(host)
	return a, host
}

func (StartCanary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// noteRefused on the canary's Service says why the cluster admits no such pod.
const noteRefused = canary.Label + "/refused"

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
	return nil, env.askAPI(ctx, editLimit, func(ctx context.Context, c *kube.Client) error { return a.make(ctx, c, image) })
}

func (a StartCanary) make(ctx context.Context, c *kube.Client, image string) error {
	var made Edited
	way := canary.Way{Name: a.Name}
	service, pod := way.AddService(), way.AddPod("any", cluster.DefaultStateDir, image)
	_, _, err := c.Create(ctx, pod.Object.Collection(), pod.Body, kube.Written{Manager: "salvor", Dry: true})
	if refusedByPolicy(err) && !kube.Answered(err, http.StatusInternalServerError) { // a dead webhook is a fault
		edit.Edit{Fields: []edit.Field{edit.Force(err.Error(), "metadata", "annotations", noteRefused)}}.Apply(service.Body)
		return made.make(ctx, c, service)
	}
	if err != nil {
		return err
	}
	if err := made.make(ctx, c, service); err != nil {
		return err
	}
	services, err := c.List(ctx, "/api/v1/services")
	classes, failed := c.List(ctx, "/apis/networking.k8s.io/v1/ingressclasses")
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	all := way.Find(services, classes)
	for i, name := range slices.Sorted(maps.Keys(a.Programs)) {
		all = append(all, way.AddDeployment(i, way.AddPod(name, a.Programs[name], image)))
	}
	for _, e := range all {
		err = errors.Join(err, made.make(ctx, c, e))
	}
	return err
}

// KindEndCanary names EndCanary.
const KindEndCanary Kind = "end-canary"

// EndCanary deletes all objects of a canary, each by itself: garbage collection may be held.
type EndCanary struct {
	Name string `json:"name"`
}

// Kind implements Action.
func (EndCanary) Kind() Kind { return KindEndCanary }

// Risk implements Action.
func (EndCanary) Risk() Risk { return RiskNone }

// Traits implements Action.
func (a EndCanary) Traits() Traits {
	return Traits{Asks: cluster.RoleAPIServer, Spare: Dispensable, Whole: a.Name}
}

// Text implements Action.
func (a EndCanary) Text() i18n.Text { return i18n.New("action.end-canary", a.Name) }

func (a EndCanary) with(host string, l Left) (Action, string) {
	_, host = l.urls(host)
	return a, host
}

func (EndCanary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a EndCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.askAPI(ctx, editLimit, func(ctx context.Context, c *kube.Client) (left error) {
		for _, r := range canary.Resources() {
			all, err := c.Metadata(ctx, r.Collection()+"?labelSelector="+url.QueryEscape(canary.Label+"="+a.Name))
			left = errors.Join(left, err)
			for _, o := range all {
				r.Name = edit.Text(o, "metadata", "name")
				_, err := c.Do(ctx, http.MethodDelete, r.Path()+"?propagationPolicy=Background&gracePeriodSeconds=0", nil, nil)
				left = errors.Join(left, cmp.Or(err, i18n.Errorf("%s is still there", r)))
			}
		}
		return left
	})
}
