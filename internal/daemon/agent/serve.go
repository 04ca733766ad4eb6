package agent

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Healthy returns an error if backups are failing or overdue.
func (a *Agent) Healthy(now time.Time) error {
	s := a.Status()
	switch {
	case s.Failures > 0:
		return i18n.Errorf("%d consecutive failures, most recently at %s: %s", s.Failures, s.LastFailure.UTC().Format(time.RFC3339), s.LastError)
	case !s.CheckedAt.IsZero() && s.Newest.Before(s.Due) && !s.Working && now.Sub(s.Due) > 2*(a.c.Jitter+a.c.Stagger*time.Duration(a.c.Rank+1)):
		return i18n.Errorf("the backup that was due at %s is missing", s.Due.UTC().Format(time.RFC3339))
	}
	return nil
}

// Handler serves /healthz and /metrics. more supplies additional metrics, such as the vault's, and may
// be nil.
func (a *Agent) Handler(more func() string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if err := a.Healthy(a.c.Now()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, "ok\n") // the client has disconnected
	})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		text := a.metrics()
		if more != nil {
			text += more()
		}
		_, _ = io.WriteString(w, text) // the client has disconnected
	})
	return mux
}

func (a *Agent) metrics() string {
	s := a.Status()
	healthy := 0
	if a.Healthy(a.c.Now()) == nil {
		healthy = 1
	}
	working := 0
	if s.Working {
		working = 1
	}
	var b strings.Builder
	for _, m := range []struct {
		name, help string
		value      any
	}{
		{"salvor_agent_healthy", "1 if backups are succeeding.", healthy},
		{"salvor_agent_working", "1 while a backup is in progress.", working},
		{"salvor_agent_failures", "Number of consecutive failures.", s.Failures},
		{"salvor_agent_targets_lacking", "Number of targets known to have no copy of the newest backup.", len(s.Targets)},
		{"salvor_agent_last_success_seconds", "Time of this agent's last successful backup, in Unix seconds.", unix(s.LastSuccess)},
		{"salvor_agent_last_failure_seconds", "Time of this agent's last failure, in Unix seconds.", unix(s.LastFailure)},
		{"salvor_agent_last_duration_seconds", "Duration of the last backup.", int64(s.Took.Seconds())},
		{"salvor_agent_newest_backup_seconds", "Creation time of the newest backup in the vault, in Unix seconds.", unix(s.Newest)},
		{"salvor_agent_next_seconds", "Time of this agent's next run, in Unix seconds.", unix(s.Next)},
	} {
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %s gauge\n%s %v\n", m.name, m.help, m.name, m.name, m.value)
	}
	return b.String()
}

func unix(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.Unix()
}

// Serve serves h on an address until ctx is done.
func Serve(ctx context.Context, address string, h http.Handler) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return i18n.Errorf("serve health and metrics: %w", err)
	}
	s := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	defer stop()
	if err := s.Serve(l); err != nil && ctx.Err() == nil {
		return i18n.Errorf("serve health and metrics: %w", err)
	}
	return nil
}
