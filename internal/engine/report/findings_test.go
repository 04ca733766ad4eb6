package report

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/test/captured"
)

// With facts captured from a cluster whose kubelet is down, critical findings come first. Notices
// are shown only with Verbose.
func TestFindingsSortedBySeverity(t *testing.T) {
	all, err := captured.Read("../diagnose/testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	f := all["kubelet-down.kubeadm"].Facts
	d := diagnose.Diagnose(f)
	var out, verbose bytes.Buffer
	if err := Diagnosis(&out, d, f, Options{Width: 400}); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String(), "clock is not synchronized") {
		t.Errorf("a notice is shown without --verbose:\n%s", &out)
	}
	if err := Diagnosis(&verbose, d, f, Options{Width: 400, Verbose: true}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(verbose.String(), "FINDINGS\n  ✗ critical") {
		t.Errorf("critical is not first:\n%s", &verbose)
	}
	if n := strings.Count(verbose.String(), "clock is not synchronized. It may drift"); n != 4 {
		t.Errorf("with --verbose the clock finding appears %d times, want 4", n)
	}
}

// A diagnosis with thousands of backups still fits a screen, and shows the newest and the next
// command.
func TestThousandsOfBackupsOnOneScreen(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3")
	for i := range 5000 {
		s := &w.Snapshot(int64(100 + i)).Facts.Hosts[0].Snapshots[i]
		s.Path = fmt.Sprintf("/b/%04d.db", i)
	}
	var out bytes.Buffer
	if err := Diagnosis(&out, diagnose.Diagnose(w.Facts), w.Facts, Options{Width: 120}); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); strings.Count(got, "\n") > 30 || !strings.Contains(got, "/b/4999.db") || !strings.Contains(got, "salvor case plan") {
		t.Errorf("%d lines:\n%.6000s", strings.Count(got, "\n"), got)
	}
}
