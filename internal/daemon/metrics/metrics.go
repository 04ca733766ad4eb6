// Package metrics defines Salvor's Prometheus metrics. Functions turn observations of a cluster or a
// vault into a Set of gauges, which a command prints as text or an agent serves with an Exporter.
package metrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
)

// Set is a list of gauge values. If a series is in it twice, the first value counts, because
// Prometheus rejects duplicates.
type Set []prometheus.Metric

// Add appends a gauge value. The labels alternate between names and values.
func (s *Set) Add(name, help string, value float64, labels ...string) {
	pairs := prometheus.Labels{}
	for i := 0; i < len(labels); i += 2 {
		pairs[labels[i]] = strings.ToValidUTF8(labels[i+1], "?")
	}
	*s = append(*s, prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, pairs), prometheus.GaugeValue, value))
}

// Text renders the set in the Prometheus text format, sorted by name and labels. It adds no process
// metrics, which would collide with node_exporter's own in its textfile collector.
func (s Set) Text() string {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector(func() Set { return s }))
	families, _ := registry.Gather() // an error only lists the duplicates that were skipped
	var b strings.Builder
	for _, f := range families {
		_, _ = expfmt.MetricFamilyToText(&b, f) // gathered metrics are valid, and a Builder cannot fail
	}
	return b.String()
}

type collector func() Set

// Describe announces nothing, which allows the metrics to differ between scrapes.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, m := range c() {
		out <- m
	}
}

// Bool returns 1 for true and 0 for false.
func Bool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
