package metrics

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Exporter serves an agent's metrics over HTTP, along with those of the process and the Go runtime.
type Exporter struct {
	http.Handler
	// registry is private, because etcd's packages fill the default one with a server's metrics.
	registry            *prometheus.Registry
	succeeded, failed   prometheus.Counter
	duration            prometheus.Histogram
	failedNotifications prometheus.Counter
}

// NewExporter returns an exporter whose counters are zero.
func NewExporter() *Exporter {
	registry := prometheus.NewRegistry()
	backups := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "salvor_agent_backups_total", Help: "Number of backups that this agent attempted, by result."}, []string{"result"})
	e := &Exporter{
		Handler:   promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}), // skip duplicates
		registry:  registry,
		succeeded: backups.WithLabelValues("success"),
		failed:    backups.WithLabelValues("failure"),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "salvor_agent_backup_duration_seconds", Help: "Duration of successful backups, including their test restore.",
			Buckets: []float64{5, 15, 30, 60, 120, 300, 600, 1800, 3600, 4 * 3600}}),
		failedNotifications: prometheus.NewCounter(prometheus.CounterOpts{Name: "salvor_agent_notification_failures_total", Help: "Number of events that could not be delivered to the webhook."}),
	}
	registry.MustRegister(backups, e.duration, e.failedNotifications, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return e
}

// Register adds a source of gauges that is called at each scrape, so it must be fast.
func (e *Exporter) Register(source func() Set) { e.registry.MustRegister(collector(source)) }

// Publisher adds a source of gauges that are slow to compute. Each call of the returned function
// replaces the set that is served.
func (e *Exporter) Publisher() func(Set) {
	var latest atomic.Value
	e.Register(func() Set { s, _ := latest.Load().(Set); return s })
	return func(s Set) { latest.Store(s) }
}

// BackupSucceeded counts a successful backup and records its duration.
func (e *Exporter) BackupSucceeded(took time.Duration) {
	e.succeeded.Inc()
	e.duration.Observe(took.Seconds())
}

// BackupFailed counts a failed backup.
func (e *Exporter) BackupFailed() { e.failed.Inc() }

// NotificationFailed counts an event that the webhook did not accept.
func (e *Exporter) NotificationFailed() { e.failedNotifications.Inc() }
