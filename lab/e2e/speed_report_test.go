package e2e

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// speedReport collects the benchmark's results, and prints each as soon as it is added.
type speedReport struct{ lines, sections []string }

// add adds a result to the table.
func (r *speedReport) add(work, goal, baseline, result string, met bool) {
	status := "**missed**"
	if met {
		status = "met"
	}
	r.addLine(work, goal, baseline, result, status)
}

// addRatio adds a result that may take at most limit times as long as a baseline.
func (r *speedReport) addRatio(work string, took, limit float64, baselineName string, baseline float64) {
	r.add(work, fmt.Sprintf("at most %g × %s", limit, baselineName), fmt.Sprintf("%.2f s", baseline),
		fmt.Sprintf("%.2f s, %.2f ×", took, took/baseline), took <= limit*baseline)
}

// addBudget adds a result whose goal is a formula over baselines. budget is the formula's value.
func (r *speedReport) addBudget(work, goal, baselines string, took, budget float64) {
	r.add(work, goal, baselines, fmt.Sprintf("%.2f s, %.2f × the allowed %.2f s", took, took/budget, budget), took <= budget)
}

func (r *speedReport) addLine(cells ...string) {
	line := "| " + strings.Join(cells, " | ") + " |"
	r.lines = append(r.lines, line)
	fmt.Println(line)
}

// addSection adds text below the table.
func (r *speedReport) addSection(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.sections = append(r.sections, text)
	fmt.Println(text)
}

func (r *speedReport) markdown() string {
	table := "\n| Work | Goal | Baseline | Result | Status |\n|---|---|---|---|---|\n" + strings.Join(r.lines, "\n")
	return strings.Join(append([]string{table}, r.sections...), "\n\n") + "\n"
}

// spansByKind merges the steps of each kind into one span, and sorts the spans by their start.
func spansByKind(steps []span) []span {
	steps = slices.DeleteFunc(slices.Clone(steps), func(s span) bool { return s.begin.IsZero() })
	slices.SortStableFunc(steps, func(a, b span) int { return a.begin.Compare(b.begin) })
	var kinds []span
	for _, s := range steps {
		s.step, _, _ = strings.Cut(s.step, "@")
		if i := slices.IndexFunc(kinds, func(k span) bool { return k.step == s.step }); i < 0 {
			kinds = append(kinds, s)
		} else if s.end.After(kinds[i].end) {
			kinds[i].end = s.end
		}
	}
	return kinds
}

// timed returns how many seconds do takes.
func timed(do func()) float64 {
	begin := time.Now()
	do()
	return time.Since(begin).Seconds()
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
