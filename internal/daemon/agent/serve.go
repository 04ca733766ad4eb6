package agent

import (
	"context"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
)

// Healthy returns an error if backups are failing or overdue. It omits the cause, which can name
// objects, hosts and accounts, because it is served without authentication.
func (a *Agent) Healthy(now time.Time) error {
	s := a.Status()
	allowance := 2 * (a.config.Jitter + a.config.Stagger*time.Duration(a.config.Rank+1)) // twice the longest that this agent waits for its turn
	inProgress := s.Working || !s.LeaseTakenAt.IsZero()                                  // a large backup takes longer than that
	switch {
	case s.Failures > 0:
		return s.failing()
	case !s.CheckedAt.IsZero() && s.Newest.Before(s.Due) && !inProgress && now.Sub(s.Due) > allowance:
		return i18n.Errorf("the backup that was due at %s is missing", s.Due.UTC().Format(time.RFC3339))
	}
	return nil
}

func (s Status) failing() error {
	return i18n.Errorf("%d consecutive {failure|failures}, most recently at %s", s.Failures, s.LastFailure.UTC().Format(time.RFC3339))
}

// serveReadiness responds with 503 until the backup for Config.FirstDue exists, and with 500 while backups
// fail. The optional parameter "cluster" detects that another cluster's agent has the port.
func (a *Agent) serveReadiness(w http.ResponseWriter, r *http.Request) {
	switch s, name := a.Status(), r.URL.Query().Get("cluster"); {
	case name != "" && name != a.config.Cluster:
		http.Error(w, i18n.Textf("the agent of cluster %s uses this address: change backup.listen", a.config.Cluster).String(), http.StatusConflict)
	case s.Failures > 0 && s.LastFailure.After(a.config.FirstDue):
		http.Error(w, s.failing().Error(), http.StatusInternalServerError)
	case !s.Newest.After(a.config.FirstDue):
		http.Error(w, i18n.Textf("the first backup is not complete yet").String(), http.StatusServiceUnavailable)
	default:
		_, _ = io.WriteString(w, "ok\n") // the client has disconnected
	}
}

// Handler serves /healthz, /readyz and /metrics.
func (a *Agent) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if err := a.Healthy(a.config.Now()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, "ok\n") // the client has disconnected
	})
	mux.HandleFunc("GET /readyz", a.serveReadiness)
	mux.Handle("GET /metrics", a.config.Metrics)
	return mux
}

func (a *Agent) gauges() metrics.Set {
	s := a.Status()
	unix := func(t time.Time) float64 { return float64(max(t.Unix(), 0)) } // 0 for the zero time
	var m metrics.Set
	m.Add("salvor_agent_healthy", "1 if backups are succeeding.", metrics.Bool(a.Healthy(a.config.Now()) == nil))
	m.Add("salvor_agent_working", "1 while a backup is in progress.", metrics.Bool(s.Working))
	m.Add("salvor_agent_failures", "Number of consecutive failures.", float64(s.Failures))
	m.Add("salvor_agent_targets_lacking", "Number of targets known to have no copy of the newest backup.", float64(len(s.Targets)))
	m.Add("salvor_agent_last_success_seconds", "Time of this agent's last successful backup, in Unix seconds.", unix(s.LastSuccess))
	m.Add("salvor_agent_last_failure_seconds", "Time of this agent's last failure, in Unix seconds.", unix(s.LastFailure))
	m.Add("salvor_agent_last_duration_seconds", "Duration of the last backup.", s.Took.Truncate(time.Second).Seconds())
	m.Add("salvor_agent_newest_backup_seconds", "Creation time of the newest backup in the vault, in Unix seconds.", unix(s.Newest))
	m.Add("salvor_agent_next_seconds", "Time of this agent's next run, in Unix seconds.", unix(s.Next))
	return m
}

// Serve serves h on an address until ctx is done.
func Serve(ctx context.Context, address string, h http.Handler) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return i18n.Errorf("serve health and metrics: %w", err)
	}
	return serveOn(ctx, l, h)
}

func serveOn(ctx context.Context, l net.Listener, h http.Handler) error {
	s := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	defer stop()
	if err := s.Serve(l); err != nil && ctx.Err() == nil {
		return i18n.Errorf("serve health and metrics: %w", err)
	}
	return nil
}
