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

// TestWorstFirst: on the screen of a real machine whose kubelet is down, what is
// critical comes before what is only to be known, and a class below critical
// takes one line however many machines it was found on.
func TestWorstFirst(t *testing.T) {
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
	_, found, _ := strings.Cut(out.String(), "FINDINGS\n")
	if !strings.HasPrefix(strings.TrimSpace(found), "✗ critical") {
		t.Errorf("critical is not first:\n%s", found)
	}
	if n := strings.Count(found, "clock is not synchronized"); n != 1 || !strings.Contains(found, "same on cp-2, cp-3, worker-1") {
		t.Errorf("the clock is told %d times:\n%s", n, found)
	}
	if err := Diagnosis(&verbose, d, f, Options{Width: 400, Verbose: true}); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(verbose.String(), "clock is not synchronized"); n != 4 {
		t.Errorf("with --verbose the clock is told of %d of 4 machines", n)
	}
}

// TestThousandsOfBackupsOnOneScreen, with the newest of them and the next command.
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
	if got := out.String(); strings.Count(got, "\n") > 60 || !strings.Contains(got, "/b/4999.db") || !strings.Contains(got, "salvor plan") {
		t.Errorf("%d lines:\n%.6000s", strings.Count(got, "\n"), got)
	}
}
