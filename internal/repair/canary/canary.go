// Package canary is a workload that tries the way of all others: Deployment, pod, Service,
// DNS name, ingress. It needs no registry: its image is that of the sandboxes, and its
// program is Salvor's own on the node.
package canary

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Where it lives, and the label of all its objects.
const (
	Namespace = "kube-system"
	Label     = "salvor-canary"
	Port      = 8080
)

// Way is what a canary's pod tries, in this order; what a cluster lacks is empty.
type Way struct {
	Name string `json:"name"`
	// Service is the address of its own, DNS its name.
	Service string `json:"service"`
	DNS     string `json:"dns,omitempty"`
	// Ingress is the address of the controller's service, which lies in IngressNamespace.
	Ingress          string `json:"ingress,omitempty"`
	IngressNamespace string `json:"ingressNamespace,omitempty"`
}

// Walked is how far a pod has come.
type Walked struct {
	Way
	// Broken is the layer that has failed; empty where none has.
	Broken kube.Layer `json:"broken,omitempty"`
	Why    string     `json:"why,omitempty"`
	// Partly tells that some tries got through.
	Partly bool `json:"partly,omitempty"`
}

// Handler answers with the canary's name, and at /walk with a Walked.
func Handler(w Way) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, w.Name) })
	mux.HandleFunc("/walk", func(out http.ResponseWriter, r *http.Request) { _ = json.NewEncoder(out).Encode(w.walk(r.Context())) }) // the asker is gone
	return mux
}

// tries is how often each is asked: behind one address are several pods.
const tries = 6

func (w Way) walk(ctx context.Context) Walked {
	for _, leg := range []struct {
		layer   kube.Layer
		address string
	}{{kube.LayerProxy, w.Service}, {kube.LayerDNS, w.DNS}, {kube.LayerIngress, w.Ingress}} {
		failed := make([]error, tries)
		var wg sync.WaitGroup
		for i := 0; i < tries && leg.address != ""; i++ {
			wg.Go(func() { failed[i] = w.try(ctx, leg.address) })
		}
		wg.Wait()
		switch err := cmp.Or(failed...); {
		case leg.layer == kube.LayerIngress && errors.Is(err, errGuarded):
			w.Ingress = ""
		case err != nil:
			return Walked{w, leg.layer, err.Error(), slices.Contains(failed, nil)}
		}
	}
	return Walked{Way: w}
}

// errGuarded is a server that wants HTTPS, a login, the PROXY protocol or another source.
var errGuarded = i18n.Errorf("it lets no plain request in")

func (w Way) try(ctx context.Context, address string) error {
	switch status, said, err := get(ctx, "http://"+address, w.host(), 3*time.Second); {
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), status >= 300 && status < 500 && status != http.StatusNotFound:
		return i18n.Errorf("%s: %w", address, errGuarded)
	case err == nil && string(said) != w.Name:
		return i18n.Errorf("%s answers with status %d, and not for the canary", address, status)
	default:
		return err
	}
}

func (w Way) host() string { return w.Name + ".invalid" }

// Ask has the pod at an address walk.
func Ask(ctx context.Context, address string) (w Walked) {
	_, said, err := get(ctx, "http://"+address+"/walk", "", 12*time.Second)
	if err = cmp.Or(err, json.Unmarshal(said, &w)); err != nil {
		return Walked{Broken: kube.LayerNetwork, Why: err.Error()}
	}
	return w
}

func get(ctx context.Context, at, name string, limit time.Duration) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return 0, nil, err
	}
	req.Host = name
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0, nil, i18n.Errorf("%s: %w", at, err)
	}
	defer res.Body.Close()
	said, err := io.ReadAll(io.LimitReader(res.Body, 1<<16))
	return res.StatusCode, said, err
}
