package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
)

// speedRows are in running order. The first needs no lab, and "large", "protect" and "s3" share the large db.
var speedRows = []struct {
	name    string
	measure func(*speedRun)
}{
	{"nodes", (*speedRun).measureNodes},
	{"diagnose", (*speedRun).measureDiagnose},
	{"small", (*speedRun).measureSmall},
	{"stopped", (*speedRun).measureStopped},
	{"manifest", (*speedRun).measureManifest},
	{"canary", (*speedRun).measureCanary},
	{"agent", (*speedRun).measureAgent},
	{"large", (*speedRun).measureLarge},
	{"protect", (*speedRun).measureProtect},
	{"s3", (*speedRun).measureS3},
	{"k3s", (*speedRun).measureK3s},
}

// speedRun is one run of BenchmarkRecovery. All its durations are in seconds.
type speedRun struct {
	// bench is replaced for each row.
	*bench
	report speedReport
	// booted is the lab that the previous row left working, or nil.
	booted *state.Lab
	// large is set once that lab has the large db.
	large *largeBaseline
	// calls are those that the last measured command made to the hosts.
	calls []span
}

// BenchmarkRecovery compares Salvor's speed with its goals. It fails if a recovery does, but not
// if a goal is missed. lab/README.md defines the rows and the baselines.
func BenchmarkRecovery(b *testing.B) {
	labtest.Only(b, "kubeadm")
	binary := os.Getenv("SALVOR_BENCH_BINARY")
	if binary == "" {
		b.Fatal("SALVOR_BENCH_BINARY is not set: run make bench-recovery")
	}
	selected := selectedRows(b)
	unlock, err := state.LockForTests()
	if err != nil {
		b.Fatal(err)
	}
	defer unlock()
	b.Setenv("XDG_STATE_HOME", "") // the cases must be in the operator's directory
	var s speedRun
	for _, row := range speedRows {
		if !slices.Contains(selected, row.name) {
			continue
		}
		if !b.Run(row.name, func(b *testing.B) {
			s.bench = emptyBench(b)
			s.installed = binary
			row.measure(&s)
		}) {
			s.report.addLine("`"+row.name+"`", "", "", "see the error above", "**failed**")
			s.booted, s.large = nil, nil
		}
	}
	fmt.Println(s.report.markdown())
}

// selectedRows returns the names of the rows to run.
func selectedRows(b *testing.B) []string {
	var all []string
	for _, row := range speedRows {
		all = append(all, row.name)
	}
	selected := strings.Fields(os.Getenv("SALVOR_BENCH_ROWS"))
	for _, name := range selected {
		if !slices.Contains(all, name) {
			b.Fatalf("unknown row %q in ROWS: choose from %s", name, strings.Join(all, " "))
		}
	}
	if len(selected) == 0 {
		return all
	}
	return selected
}

// useLab takes over the previous row's lab, or boots a clean one.
func (s *speedRun) useLab() {
	if s.lab = s.booted; s.lab == nil {
		s.resetLab()
		s.booted = s.lab
	}
	s.removeLeftovers()
}
