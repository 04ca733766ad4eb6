package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

func (s *speedRun) measureDiagnose() {
	s.useLab()
	s.init()
	s.awaitScenario("healthy")
	diagnose := func() {
		out, said, err := s.try("salvor", "diagnose")
		if exitCode(err) == 3 && strings.Contains(out, "(T0 D0)") { // a busy lab causes warnings, such as a slow disk
			s.Logf("diagnose has findings:\n%s", out)
		} else if err != nil {
			s.Fatalf("diagnose: %v\n%s%s", err, out, said)
		}
	}
	var ssh, later, first []float64
	for range 5 { // in turns, so that a change in load affects all three alike
		s.must(s.sshAll(s.lab.Machines, "rm -r /var/lib/salvor/bin"))
		first = append(first, timed(diagnose))
		ssh = append(ssh, timed(func() { s.must(s.sshAll(s.lab.Machines, "true")) }))
		later = append(later, timed(diagnose))
	}
	s.logMeasurement("ssh %.2f s, diagnose %.2f s, first contact %.2f s", ssh, later, first)
	s.report.addBudget("`diagnose`, four hosts, healthy", "at most 3 × a parallel `ssh HOST true` + 1 s",
		fmt.Sprintf("%.2f s", median(ssh)), median(later), 3*median(ssh)+1)
	s.report.addRatio("First contact with all four hosts", median(first), 2, "`diagnose`", median(later))
}

// nodesResult is an element of the output of test/bench/nodes.
type nodesResult struct {
	Command                        string
	Nodes                          int
	Seconds, CPUSeconds, PeakBytes float64
}

func (s *speedRun) measureNodes() {
	out, err := proc.Cmd{Args: []string{"go", "run", "./test/bench/nodes", s.installed}, Dir: "../.."}.Output(s.ctx)
	s.must(err)
	var results []nodesResult
	s.must(json.Unmarshal(out, &results))
	find := func(command string, nodes int) nodesResult {
		i := slices.IndexFunc(results, func(r nodesResult) bool { return r.Command == command && r.Nodes == nodes })
		if i < 0 {
			s.Fatalf("no result for %s with %d nodes in %s", command, nodes, out)
		}
		return results[i]
	}
	describe := func(r nodesResult) string {
		return fmt.Sprintf("%.2f s (CPU %.2f s), %.0f MB anonymous", r.Seconds, r.CPUSeconds, r.PeakBytes/1e6)
	}
	for _, command := range []string{"diagnose", "plan"} {
		few, many := find(command, 125), find(command, 500)
		growth := many.Seconds / few.Seconds
		s.report.add("`"+command+"`, 500 simulated nodes", "linear (at most 5 × the time for 125), under 15 s and 500 MB", describe(few),
			fmt.Sprintf("%s, %.2f ×", describe(many), growth), growth <= 5 && many.Seconds < 15 && many.PeakBytes < 500e6)
	}
}
