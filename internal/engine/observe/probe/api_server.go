package probe

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// APITimeout limits the probe of one API server address, including TCP, TLS and HTTP.
const APITimeout = 5 * time.Second

// FillAPIServer stores the result of probing an API server in a.
func FillAPIServer(a *cluster.APIServer, p client.ProbeResult) {
	a.Layer = cluster.LayerNone
	switch {
	case p.HTTP:
		a.Layer = cluster.LayerHTTP
	case p.TLS:
		a.Layer = cluster.LayerTLS
	case p.TCP:
		a.Layer = cluster.LayerTCP
	}
	if p.Err != nil {
		a.Why, a.WhyText = i18n.Record(i18n.ErrorText(p.Err))
	}
	a.Certificate = cluster.Unknown[cluster.Certificate]("no certificate was presented")
	if p.Served != nil {
		a.Certificate = cluster.Is(pki.Describe(p.Served, "served:"+a.URL, "apiserver"))
	}
	a.Live, a.Ready = apiHealth(p.Live, p.LiveErr), apiHealth(p.Ready, p.ReadyErr)
	a.Version, a.Refused = p.Version, p.RefusedStatus
	if p.Provisional {
		a.Ready.Reason = cluster.ReasonNotAwaited
	}
}

// IsProvisional reports whether the probe of an API server was cut short.
func IsProvisional(a cluster.APIServer) bool { return a.Ready.Reason == cluster.ReasonNotAwaited }

func apiHealth(h *client.Health, err error) cluster.Known[cluster.APIHealth] {
	switch {
	case h != nil:
		return cluster.Is(cluster.APIHealth{OK: h.OK(), Status: h.Status, Failed: h.Failed, Passed: h.Passed})
	case err != nil:
		return cluster.Unknown[cluster.APIHealth]("%v", err)
	}
	return cluster.Unknown[cluster.APIHealth]("the API server was not reached")
}
