// Package canary defines a test workload that exercises what real workloads depend on: a Deployment,
// a pod, a Service, DNS and ingress. It needs no image registry, because it uses the sandbox (pause)
// image and mounts the Salvor binary from the node.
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

// The canary's namespace, the label on all of its objects, and the port that it listens on.
const (
	Namespace = "kube-system"
	Label     = "salvor-canary"
	Port      = 8080
)

// Way lists the addresses that a canary pod tests, in order. A field is empty if the cluster does
// not have that component.
type Way struct {
	Name string `json:"name"`
	// Service is the address of the canary's own Service, and DNS is that Service's DNS name.
	Service string `json:"service"`
	DNS     string `json:"dns,omitempty"`
	// Ingress is the address of the ingress controller's Service, which is in IngressNamespace.
	Ingress          string `json:"ingress,omitempty"`
	IngressNamespace string `json:"ingressNamespace,omitempty"`
}

// IngressUntested reports whether there is an ingress controller, but it rejects the canary's plain HTTP requests.
func (w Way) IngressUntested() bool { return w.IngressNamespace != "" && w.Ingress == "" }

// Result is the outcome of a canary pod's tests.
type Result struct {
	Way
	// Broken is the layer that failed, or empty if all passed.
	Broken kube.Layer `json:"broken,omitempty"`
	Why    string     `json:"why,omitempty"`
	// WhyText is Why as a translatable message.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Partly is true if some requests to the broken layer succeeded.
	Partly bool `json:"partly,omitempty"`
}

// Explain returns why a layer failed, for printing.
func (w Result) Explain() i18n.Text { return i18n.Recorded(w.Why, w.WhyText) }

// Handler responds with the canary's name. At /walk, it runs the tests and returns a Result.
func Handler(w Way) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, w.Name) })
	mux.HandleFunc("/walk", func(out http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(out).Encode(w.testAll(r.Context()))
	}) // an error means that the client has disconnected
	return mux
}

// tries is the number of requests per address, because an address can lead to several pods.
const tries = 6

// testAll tests the Service, DNS and the ingress in that order, and returns the first layer that
// fails.
func (w Way) testAll(ctx context.Context) Result {
	for _, leg := range []struct {
		layer   kube.Layer
		address string
	}{{kube.LayerProxy, w.Service}, {kube.LayerDNS, w.DNS}, {kube.LayerIngress, w.Ingress}} {
		if leg.address == "" {
			continue
		}
		errs := w.tryAll(ctx, leg.address)
		if leg.layer == kube.LayerIngress && rejected(errs) {
			// A controller that is being killed also resets its connections, but only once.
			if errs = w.tryAll(ctx, leg.address); rejected(errs) {
				w.Ingress = ""
				continue
			}
		}
		if err := cmp.Or(errs...); err != nil {
			if leg.layer == kube.LayerIngress {
				err = i18n.Errorf("check that the ingress controller in namespace %s is running and watches %s: %w", w.IngressNamespace, Namespace, err)
			}
			return Result{Way: w, Broken: leg.layer, Why: err.Error(), WhyText: i18n.ErrorText(err), Partly: slices.Contains(errs, nil)}
		}
	}
	return Result{Way: w}
}

// tryAll sends concurrent requests through address, and returns the result of each.
func (w Way) tryAll(ctx context.Context, address string) []error {
	errs := make([]error, tries)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { errs[i] = w.try(ctx, address) })
	}
	wg.Wait()
	return errs
}

func rejected(errs []error) bool { return errors.Is(cmp.Or(errs...), errPlainHTTPRejected) }

// errPlainHTTPRejected means that a server requires HTTPS, a login, the PROXY protocol or another source address.
var errPlainHTTPRejected = i18n.Errorf("plain HTTP requests are rejected")

// try sends one request through address, and returns nil if this canary answers it.
func (w Way) try(ctx context.Context, address string) error {
	switch status, body, err := get(ctx, "http://"+address, w.host(), 3*time.Second); {
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), status >= 300 && status < 500 && status != http.StatusNotFound:
		return i18n.Errorf("%s: %w", address, errPlainHTTPRejected)
	case err == nil && string(body) != w.Name:
		return i18n.Errorf("%s responded with status %d, but the response is not from the canary", address, status)
	default:
		return err
	}
}

func (w Way) host() string { return w.Name + ".invalid" }

// Ask runs the tests in the canary pod at address.
func Ask(ctx context.Context, address string) (result Result) {
	_, body, err := get(ctx, "http://"+address+"/walk", "", 12*time.Second)
	if err = cmp.Or(err, json.Unmarshal(body, &result)); err != nil {
		return Result{Broken: kube.LayerNetwork, Why: err.Error(), WhyText: i18n.ErrorText(err)}
	}
	return result
}

func get(ctx context.Context, url, hostHeader string, timeout time.Duration) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	req.Host = hostHeader
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0, nil, i18n.Errorf("%s: %w", url, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 1<<16))
	return res.StatusCode, body, err
}
