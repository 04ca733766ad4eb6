package drill

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// checkToken checks that the copy accepts a token signed by production: a fresh one if there is one, or
// else one from a service account Secret.
func (p *controlPlane) checkToken(ctx context.Context) error {
	if p.Token != "" {
		return p.reviewToken(ctx, edit.Object{"token": p.Token, "audiences": []string{Audience}})
	}
	secrets, err := p.api.List(ctx, "/api/v1/secrets?fieldSelector=type="+typed.ServiceAccountToken)
	for _, s := range secrets { // some may have been revoked
		if token, _ := base64.StdEncoding.DecodeString(edit.Text(s, "data", "token")); len(token) > 0 {
			if err = p.reviewToken(ctx, edit.Object{"token": string(token)}); err == nil {
				return nil
			}
		}
	}
	return cmp.Or(err, errSkipped)
}

func (p *controlPlane) reviewToken(ctx context.Context, spec edit.Object) error {
	var answer struct {
		Status struct {
			Authenticated bool
			Error         string
		}
	}
	_, err := p.api.Do(ctx, http.MethodPost, "/apis/authentication.k8s.io/v1/tokenreviews", edit.Object{"spec": spec}, &answer)
	if err == nil && !answer.Status.Authenticated {
		return i18n.Errorf("the restored copy rejected a production token: %s", answer.Status.Error)
	}
	return err
}

// checkScheduling checks that the scheduler binds a new pod to a node in the backup. No kubelet runs the pod.
func (p *controlPlane) checkScheduling(ctx context.Context) error {
	const pods = "/api/v1/namespaces/kube-system/pods"
	var created edit.Object
	if _, err := p.api.Do(ctx, http.MethodPost, pods, json.RawMessage(`{"metadata": {"generateName": "salvor-drill-"}, "spec": {
		"priorityClassName": "system-node-critical", "tolerations": [{"operator": "Exists"}], "containers": [{"name": "none", "image": "none"}]}}`), &created); err != nil {
		return err
	}
	path := pods + "/" + edit.Text(created, "metadata", "name")
	return retryUntilDone(ctx, func() error {
		o, _, err := p.api.Object(ctx, path)
		if edit.Text(o, "spec", "nodeName") == "" {
			return cmp.Or(err, i18n.Errorf("the pod was not scheduled: %s", edit.Text(o, "status", "conditions", "type=PodScheduled", "message")))
		}
		_, err = p.api.Do(ctx, http.MethodDelete, path+"?gracePeriodSeconds=0", nil, nil)
		return err
	})
}

// countObjects has the API server decrypt and decode every object. Custom resources are requested in their
// storage version, which avoids calling conversion webhooks.
func (p *controlPlane) countObjects(ctx context.Context) error {
	paths, hasWebhook, err := p.collections(ctx)
	p.Objects = map[string]int{}
	for _, kind := range slices.Sorted(maps.Keys(paths)) {
		n, failed := p.api.ReadAll(ctx, paths[kind])
		p.Objects[kind] = n
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case failed != nil && hasWebhook[kind] && strings.Contains(failed.Error(), "conversion webhook"):
			p.Objects[kind] = -1 // the webhook's pod does not run in a drill
		default:
			err = errors.Join(err, failed)
		}
	}
	return err
}

// collections returns the API path of each resource that is stored in etcd, and whether it has a
// conversion webhook. The keys of both maps are RESOURCE.GROUP.
func (p *controlPlane) collections(ctx context.Context) (paths map[string]string, hasWebhook map[string]bool, err error) {
	const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices" // their own group has no APIService
	paths, hasWebhook = map[string]string{"apiservices.apiregistration.k8s.io": apiServices}, map[string]bool{}
	services, err := p.api.List(ctx, apiServices)
	for _, s := range services {
		if edit.Get(s, "spec", "service") != nil {
			continue // served by an aggregated API server
		}
		group := edit.Text(s, "spec", "group")
		root := strings.Replace("/apis/"+group+"/"+edit.Text(s, "spec", "version"), "/apis//", "/api/", 1)
		served, failed := p.api.Served(ctx, root)
		err = errors.Join(err, failed)
		for _, r := range served {
			if slices.Contains(r.Verbs, "watch") && group != "events.k8s.io" { // only stored resources can be watched; the core group has the same events
				paths[strings.TrimSuffix(r.Name+"."+group, ".")] = root + "/" + r.Name
			}
		}
	}
	definitions, failed := p.api.List(ctx, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions")
	for _, d := range definitions {
		kind := edit.Text(d, "metadata", "name")
		hasWebhook[kind] = edit.Text(d, "spec", "conversion", "strategy") == "Webhook"
		for _, v := range edit.List(d, "spec", "versions") {
			if edit.Get(v, "storage") == true && edit.Get(v, "served") == true && paths[kind] != "" {
				paths[kind] = "/apis/" + edit.Text(d, "spec", "group") + "/" + edit.Text(v, "name") + "/" + edit.Text(d, "spec", "names", "plural")
			}
		}
	}
	return paths, hasWebhook, errors.Join(err, failed)
}
