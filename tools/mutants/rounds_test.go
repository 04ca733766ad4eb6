package main

import (
	"fmt"
	"testing"
)

func TestQuickTestsComeFirst(t *testing.T) {
	times := timesOf(`=== RUN   TestSlow
--- PASS: TestSlow (9.00s)
--- PASS: TestQuick (0.00s)
--- SKIP: TestElsewhere (0.00s)
--- PASS: TestParallelParts (0.00s)
    --- PASS: TestParallelParts/one (4.00s)
    --- PASS: TestParallelParts/two (4.00s)
--- PASS: TestWaits (1.00s)
    --- PASS: TestWaits/one (0.90s)
--- PASS: FuzzSeeds (0.05s)
`)
	for last, want := range map[string]string{
		"":          "[[TestQuick FuzzSeeds] [TestWaits] [TestParallelParts TestSlow]]",
		"TestSlow":  "[[TestQuick FuzzSeeds] [TestSlow] [TestWaits] [TestParallelParts]]",
		"TestQuick": "[[TestQuick] [FuzzSeeds] [TestWaits] [TestParallelParts TestSlow]]",
	} {
		var got [][]string
		for _, r := range rounds(times, last) {
			got = append(got, r.tests)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("last killer %q: got %v, want %s", last, got, want)
		}
	}
}
