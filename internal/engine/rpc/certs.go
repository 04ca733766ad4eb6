package rpc

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

const (
	methodCertificates = "certificates"
	methodValidity     = "certificates.validity"
)

// Certificates lists the host's certificates. behind is how far the host's clock lags the local one,
// to within the round-trip time.
func (h *Host) Certificates(ctx context.Context, cfg cluster.Config) (list certs.List, behind time.Duration, err error) {
	if _, err := h.Client(ctx); err != nil {
		return list, 0, err
	}
	asked := time.Now()
	err = h.call(ctx, methodCertificates, h.request(cfg), &list, nil)
	// The host read its clock between the request and the response.
	switch answered := time.Now(); {
	case err != nil:
	case list.At.Before(asked):
		behind = asked.Sub(list.At)
	case list.At.After(answered):
		behind = answered.Sub(list.At)
	}
	return list, behind, err
}

func serveCertificates(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	return certs.Read(ctx, q.Config, q.Host, ""), nil
}

// Certificates lists the certificates of all hosts in parallel. A host that does not respond within
// the timeout is listed with the reason.
func (f *Fleet) Certificates(ctx context.Context, timeout time.Duration) []certs.HostReport {
	if f.Config.Managed != nil {
		return nil // the provider owns them
	}
	ctx, cancel := timelimit.WithTimeout(ctx, timeout)
	defer cancel()
	return wait.Parallel(f.hosts, func(h *Host) certs.HostReport {
		out := certs.HostReport{Host: h.Name, Gone: h.Gone}
		if list, behind, err := h.Certificates(ctx, f.Config); err != nil {
			out.Why, out.WhyText = i18n.Record(i18n.ErrorText(err))
		} else {
			out.List, out.Behind = &list, cluster.Duration(behind.Round(time.Second))
		}
		return out
	})
}

func serveValidity(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	return local.CertificateValidity(ctx, q.Config, q.Host), nil
}

// Validity fills in kubeadm's certificate validity period from the cluster's data, if no host has it
// in a file. It queries one host at a time, and can take seconds if a large db has to be read.
func (f *Fleet) Validity(ctx context.Context, machines []certs.HostReport) {
	if slices.ContainsFunc(machines, func(m certs.HostReport) bool { return m.List != nil && m.Validity > 0 }) {
		return
	}
	for _, m := range machines {
		h, err := f.Host(m.Host)
		if m.List == nil || err != nil {
			continue
		}
		var v cluster.Known[cluster.Duration]
		if err := h.call(ctx, methodValidity, h.request(f.Config), &v, nil); err == nil && v.OK {
			m.Validity = v.Value // certs.Decide uses the value from any host for all of them
			return
		}
	}
}
