package suite

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Status is how a test ended.
type Status string

// A test is skipped when it does not apply to the layout.
const (
	Passed  Status = "passed"
	Failed  Status = "failed"
	Skipped Status = "skipped"
)

// Result is one run of one test.
type Result struct {
	Layout  string    `json:"layout"`
	Name    string    `json:"name"`
	Commit  string    `json:"commit"`
	Status  Status    `json:"status"`
	Started time.Time `json:"started"`
	Seconds int       `json:"seconds"`
	Log     string    `json:"log"`
}

// Results are all recorded runs, oldest first.
type Results []Result

func (s Suite) resultsFile() string { return filepath.Join(s.Dir, s.Kubernetes, "results.jsonl") }

// Results reads the recorded runs. A line that a crash has cut short is ignored, so
// that its test runs again.
func (s Suite) Results() (Results, error) {
	data, err := os.ReadFile(s.resultsFile())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	var all Results
	for line := range bytes.Lines(data) {
		var r Result
		if json.Unmarshal(line, &r) == nil {
			all = append(all, r)
		}
	}
	return all, nil
}

// record appends a result. The newline comes first, to end a line that was cut short.
func (s Suite) record(r Result) error {
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(s.resultsFile(), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "\n%s", line)
	return errors.Join(err, f.Close())
}

// latest returns the most recent run of a test that matches.
func (all Results) latest(test Test, match func(Result) bool) (Result, bool) {
	for _, r := range slices.Backward(all) {
		if r.Layout == test.Layout && r.Name == test.Name && match(r) {
			return r, true
		}
	}
	return Result{}, false
}

// Pending returns the tests that have not run at a commit, or whose last run there
// failed. With uncommitted changes that is all of them.
func (all Results) Pending(tests []Test, commit string) []Test {
	return slices.DeleteFunc(slices.Clone(tests), func(test Test) bool {
		r, ran := all.latest(test, func(r Result) bool { return r.Commit == commit })
		return ran && r.Status != Failed && !strings.HasSuffix(commit, dirty)
	})
}

// Summarize writes a table with each test's result at a commit, and the commit at
// which it last passed. Earlier failures at the commit stay visible after a pass.
func (all Results) Summarize(w io.Writer, tests []Test, commit string) error {
	const notRun Status = "not run"
	counts := map[Status]int{}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "LAYOUT\tTEST\tAT %s\tTIME\tLAST PASSED AT\n", commit)
	for _, test := range tests {
		status, took, lastPassed, note := notRun, "-", "-", ""
		if r, ok := all.latest(test, func(r Result) bool { return r.Commit == commit }); ok {
			status, took = r.Status, (time.Duration(r.Seconds) * time.Second).String()
		}
		if _, ok := all.latest(test, func(r Result) bool { return r.Commit == commit && r.Status == Failed }); ok && status == Passed {
			note = " (failed before)"
		}
		if r, ok := all.latest(test, func(r Result) bool { return r.Status == Passed }); ok {
			lastPassed = r.Commit + " on " + r.Started.Format(time.DateOnly)
		}
		counts[status]++
		fmt.Fprintf(table, "%s\t%s\t%s%s\t%s\t%s\n", test.Layout, test.Name, status, note, took, lastPassed)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\nLab tests at %s: %d passed, %d failed, %d skipped, %d not run.\n", commit, counts[Passed], counts[Failed], counts[Skipped], counts[notRun])
	return err
}
