package workflow

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// SurveyTimeout is how long it may take to connect to a host and discover what runs on it. The
// salvor binary may have to be uploaded first.
const SurveyTimeout = 60 * time.Second

// Survey discovers what runs on the given hosts, and then on the other hosts that they refer to.
func (w *Workflow) Survey(ctx context.Context, next []cluster.Host, o config.Options) []config.Surveyed {
	var all []config.Surveyed
	for len(next) > 0 {
		all = append(all, w.surveyAll(ctx, next, o)...)
		next = config.Unsurveyed(all)
	}
	return all
}

// surveyAll surveys hosts concurrently.
func (w *Workflow) surveyAll(ctx context.Context, hosts []cluster.Host, o config.Options) []config.Surveyed {
	out := make([]config.Surveyed, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		out[i] = config.Surveyed{Host: h}
		h.Name = h.Address // until the host reports its name
		t, err := w.Transport(h)
		if err != nil {
			out[i].Err = err
			continue
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, SurveyTimeout)
			defer cancel()
			machine := rpc.New(h, t, w.Version)
			defer machine.Close()
			out[i].Found, out[i].Err = machine.Survey(ctx, o)
		})
	}
	wg.Wait()
	return out
}
