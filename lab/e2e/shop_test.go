package e2e

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// shop is the namespace of testdata/shop.yaml, with an operator and a webhook.
type shop struct {
	*bench
	// lenient makes the webhook admit everything.
	lenient atomic.Bool
}

const widgets = "/apis/example.com/v1/namespaces/shop/widgets"

type widgetList struct {
	Items []struct {
		Metadata struct{ Name, UID, DeletionTimestamp string }
	}
}

// shop creates the namespace with its workloads and the given number of objects of each of seven
// kinds.
func (b *bench) shop(each int) *shop {
	b.Helper()
	s := &shop{bench: b}
	s.startOperator()
	s.make("around", nil)
	b.kubectl("wait crd/widgets.example.com --for=condition=Established")
	s.make("inside", fields{"Each": each, "Image": build.WebImage()})
	var all widgetList
	b.until("list the widgets", func() error { return b.api(http.MethodGet, widgets, nil, &all) })
	s.make("owned", all.Items)
	s.startWebhook()
	s.awaitPods()
	return s
}

func (s *shop) make(part string, with any) {
	s.Helper()
	s.createFrom("shop.yaml", part, with)
}

// startOperator runs a minimal operator that removes the finalizers of deleted widgets.
func (s *shop) startOperator() {
	c, err := client.Open(state.Kubeconfig(), "")
	s.must(err)
	ctx, stop := context.WithCancel(s.ctx)
	var wg sync.WaitGroup
	s.Cleanup(func() { stop(); wg.Wait(); c.Close() })
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) { // failed requests are retried in the next round
			var all widgetList
			_, _ = c.Do(ctx, http.MethodGet, widgets, nil, &all)
			for _, w := range all.Items {
				if w.Metadata.DeletionTimestamp != "" {
					_, _ = c.Do(ctx, http.MethodPatch, widgets+"/"+w.Metadata.Name, fields{"metadata": fields{"finalizers": nil}}, nil)
				}
			}
		}
	})
}

// startWebhook starts the admission webhook at an address that the API servers can reach.
func (s *shop) startWebhook() {
	now := time.Now()
	ca, err := pki.NewAuthority("shop", now)
	s.must(err)
	pair, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: "strict", Hosts: []string{machine.Gateway}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour)})
	s.must(err)
	cert, err := tls.X509KeyPair(pair.Cert, pair.Key)
	s.must(err)
	l, err := net.Listen("tcp", machine.Gateway+":0")
	s.must(err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(s.admit)}, TLS: &tls.Config{Certificates: []tls.Certificate{cert}}}
	server.StartTLS()
	s.Cleanup(server.Close)
	s.make("webhook", fields{"URL": server.URL, "CA": base64.StdEncoding.EncodeToString(ca.Certificate())})
}

const refusal = "legacy settings are not allowed"

// admit refuses new ConfigMaps that are labelled as legacy.
func (s *shop) admit(w http.ResponseWriter, r *http.Request) {
	var review struct {
		Request struct {
			UID    string
			Object struct {
				Metadata struct{ Labels map[string]string }
			}
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	allowed := s.lenient.Load() || review.Request.Object.Metadata.Labels["legacy"] != "true"
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(fields{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
		"response": fields{"uid": review.Request.UID, "allowed": allowed, "status": fields{"message": refusal}}})
}

// awaitPods waits until the pods of all workloads are running.
func (s *shop) awaitPods() {
	s.Helper()
	s.until("the shop's pods", func() error {
		var list struct{ Items []struct{} }
		if err := s.api(http.MethodGet, "/api/v1/namespaces/shop/pods?fieldSelector=status.phase%3DRunning", nil, &list); err != nil || len(list.Items) == 6 {
			return err
		}
		return fmt.Errorf("%d of 6 pods are running", len(list.Items))
	})
}

// inVolume runs a shell command in a pod's volume, as mounted in its container.
func (s *shop) inVolume(pod, line string) string {
	s.Helper()
	out, err := s.on("worker-1", `for p in $(pidof web); do grep -qzx HOSTNAME=`+pod+` /proc/$p/environ && cd /proc/$p/root/data && `+line+` && exit; done; false`)
	s.must(err)
	return out
}
