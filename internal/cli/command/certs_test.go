package command

import (
	"errors"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// TestCertsExitError checks that success requires valid certificates on all hosts.
func TestCertsExitError(t *testing.T) {
	now := time.Now()
	cert := func(from, to time.Duration) certs.Certificate {
		return certs.Certificate{Certificate: cluster.Certificate{Source: "/x", NotBefore: now.Add(from), NotAfter: now.Add(to)}}
	}
	day := 24 * time.Hour
	good := cert(-day, 10*day)
	for name, k := range map[string]struct {
		m    certs.HostReport
		want error
	}{
		"valid":         {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}}}, nil},
		"expires soon":  {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good, cert(-day, 2*day)}}}, exit.ErrFindings},
		"expired":       {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good, cert(-day, -time.Hour)}}}, exit.ErrFindings},
		"from tomorrow": {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good, cert(day, 10*day)}}}, exit.ErrFindings},
		"not loaded": {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}, Ports: []certs.Port{{Program: "kubelet", File: "/x", Outdated: true}}}},
			exit.ErrFindings},
		"a file is gone": {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}, Unread: []certs.Unread{{Path: "/y"}}}}, exit.ErrFindings},
		"not root":       {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}, Unread: []certs.Unread{{Path: "/y", Denied: true}}}}, workflow.ErrUnobserved},
		"no answer":      {certs.HostReport{Why: "no route to host"}, workflow.ErrUnobserved},
		"given up":       {certs.HostReport{Why: "no route to host", Gone: true}, nil},
	} {
		machines := []certs.HostReport{{Host: "a", List: &certs.List{At: now, Certificates: []certs.Certificate{good}}}, k.m}
		if got := summarizeCerts(machines, 3*day).exitError(); !errors.Is(got, k.want) || k.want == nil && got != nil {
			t.Errorf("%s: %v, want %v", name, got, k.want)
		}
	}
	if got := summarizeCerts(nil, 0).exitError(); !errors.Is(got, workflow.ErrUnobserved) {
		t.Errorf("without any host: %v", got)
	}
}
