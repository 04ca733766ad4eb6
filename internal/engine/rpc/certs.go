package rpc

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

const (
	methodCertificates = "certificates"
	methodValidity     = "certificates.validity"
)

// Certificates lists the host's certificates; it only reads. Behind is how much the
// host's clock is behind this machine's, as far as the way there lets it be known.
func (h *Host) Certificates(ctx context.Context, cfg cluster.Config) (list certs.List, behind time.Duration, err error) {
	if _, err := h.Client(ctx); err != nil {
		return list, 0, err
	}
	asked := time.Now()
	err = h.call(ctx, methodCertificates, h.question(cfg), &list, nil)
	// It looked at its clock between the question and the answer.
	switch answered := time.Now(); {
	case err != nil:
	case list.At.Before(asked):
		behind = asked.Sub(list.At)
	case list.At.After(answered):
		behind = answered.Sub(list.At)
	}
	return list, behind, err
}

func certificates(ctx context.Context, q question, _ func(transport.Progress)) (any, error) {
	return certs.Read(ctx, q.Config, q.Host, ""), nil
}

// Certificates asks all hosts at once, within the budget. One that does not answer
// is in the list with the reason.
func (f *Fleet) Certificates(ctx context.Context, budget time.Duration) []certs.Machine {
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	out := make([]certs.Machine, len(f.hosts))
	var wg sync.WaitGroup
	for i, h := range f.hosts {
		wg.Go(func() {
			out[i] = certs.Machine{Host: h.Name, Gone: h.Gone}
			list, behind, err := h.Certificates(ctx, f.Config)
			if err != nil {
				out[i].Why = err.Error()
				return
			}
			out[i].List, out[i].Behind = &list, cluster.Duration(behind.Round(time.Second))
		})
	}
	wg.Wait()
	return out
}

func validity(ctx context.Context, q question, _ func(transport.Progress)) (any, error) {
	return certs.StoredValidity(ctx, q.Config, q.Host), nil
}

// Validity completes a list for a renewal: where no file says how long kubeadm lets
// certificates live, the cluster's data may. It asks one host after the other, and may
// take seconds where a large db has to be read.
func (f *Fleet) Validity(ctx context.Context, machines []certs.Machine) {
	for _, m := range machines {
		if m.List != nil && m.Validity > 0 {
			return
		}
	}
	for _, m := range machines {
		h, err := f.Host(m.Host)
		if m.List == nil || err != nil {
			continue
		}
		var v cluster.Known[cluster.Duration]
		if err := h.call(ctx, methodValidity, h.question(f.Config), &v, nil); err == nil && v.OK {
			m.Validity = v.Value // of all: Decide takes it from any
			return
		}
	}
}
