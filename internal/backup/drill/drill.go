// Package drill starts a throwaway control plane from a backup, tests it, and compares the result
// with earlier drills. The control plane runs in a network namespace that has only loopback, and
// nothing outside the scratch directory is changed.
package drill

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// Record is the result of one drill.
type Record struct {
	Cluster string `json:"cluster"`
	// Backup is the ID of the restored backup.
	Backup string `json:"backup"`
	// At is when the drill started. Machine is the hostname of the host that ran it.
	At      time.Time `json:"at"`
	Machine string    `json:"machine"`
	// RPO is the age of the backup at that time, in seconds. It ignores the shipped log.
	RPO float64 `json:"rpoSeconds"`
	// Log is present if the shipped log was replayed on the backup.
	Log *Log `json:"log,omitempty"`
	// Bytes is the size of the snapshot. Memory is the sum of the peak memory of the drill's processes.
	Bytes  int64 `json:"bytes"`
	Memory int64 `json:"memoryBytes"`
	// Version is the version of the API server.
	Version string `json:"version,omitempty"`
	// Phases are the phases that ran, in order: log (only with a shipped log), restore, etcd, api,
	// token, pod and objects. A managed cluster has no token and pod phases.
	Phases []Phase `json:"phases"`
	// Wrecks are the failure scenarios that were run on synthetic data of the same size.
	Wrecks []Phase `json:"wrecks,omitempty"`
	// Objects counts the objects by resource.group. A count is -1 if reading the resource needs a
	// conversion webhook, or an API that the drill does not have.
	Objects map[string]int `json:"objects,omitempty"`
	// Findings is empty if the drill found no problem.
	Findings []Finding `json:"findings"`
}

// Log is the result of replaying the shipped log.
type Log struct {
	// Revision is the revision after the replay.
	Revision int64 `json:"revision"`
	// Lost is the age of the last shipped entry in seconds, which is the most that a recovery would
	// have lost.
	Lost float64 `json:"lostSeconds"`
}

// LogPhase is the phase that fetches the backup and replays the shipped log on it.
const LogPhase = "log"

// ObjectsPhase is the phase in which the API server reads every object.
const ObjectsPhase = "objects"

// Phase is one timed part of a drill.
type Phase struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
	// Error is why the phase failed.
	Error string `json:"error,omitempty"`
	// Skipped is true if there was nothing to test.
	Skipped bool `json:"skipped,omitempty"`
}

// Finding is a failure or a regression.
type Finding struct {
	// Code is failed, slower, vanished or objective.
	Code string    `json:"code"`
	Text i18n.Text `json:"text"`
}

// RTO returns the total duration of all phases.
func (r Record) RTO() (sum time.Duration) {
	for _, p := range r.Phases {
		sum += p.Took()
	}
	return sum
}

// Lost returns the longest period of writes that a recovery would have lost.
func (r Record) Lost() time.Duration {
	if r.Log != nil {
		return time.Duration(r.Log.Lost) * time.Second
	}
	return time.Duration(r.RPO) * time.Second
}

// rtoWithoutReplay returns the RTO without the log phase, whose duration depends on the age of the
// last backup.
func (r Record) rtoWithoutReplay() time.Duration {
	if len(r.Phases) > 0 && r.Phases[0].Name == LogPhase {
		return r.RTO() - r.Phases[0].Took()
	}
	return r.RTO()
}

// Took returns the duration of the phase.
func (p Phase) Took() time.Duration { return time.Duration(p.Seconds * float64(time.Second)) }

// Total returns the number of objects of all resources.
func (r Record) Total() (sum int) {
	for _, n := range r.Objects {
		sum += max(n, 0)
	}
	return sum
}

// Uncounted returns the resources that the API server could not read, in order.
func (r Record) Uncounted() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Objects)), func(name string) bool { return r.Objects[name] >= 0 })
}

// Result combines the results of the phases. It is unknown before the first one.
func (r Record) Result() verdict.Result[verdict.Plain] {
	var all []verdict.Result[verdict.Plain]
	for _, p := range r.Phases {
		switch {
		case p.Error != "":
			all = append(all, verdict.Fail[verdict.Plain]())
		case p.Skipped:
			all = append(all, verdict.Skip[verdict.Plain]())
		default:
			all = append(all, verdict.Pass[verdict.Plain](verdict.Read(p.Name, nil)))
		}
	}
	return verdict.Combine(all...)
}

// Succeeded reports whether the drill has tested something, and no phase has failed.
func (r Record) Succeeded() bool { return r.Result().Passed() }

// Failed reports whether a phase has failed.
func (r Record) Failed() bool { return r.Result().Outcome() == verdict.Failed }

var errSkipped = i18n.Errorf("skipped")

// Try runs and times a phase. It returns false if the phase failed.
func (r *Record) Try(name string, do func() error) bool {
	begin := time.Now()
	err := do()
	p := Phase{Name: name, Seconds: time.Since(begin).Round(time.Millisecond).Seconds(), Skipped: errors.Is(err, errSkipped)}
	if err != nil && !p.Skipped {
		p.Error = err.Error()
	}
	r.Phases = append(r.Phases, p)
	return p.Error == ""
}

// Evaluate sets the findings by comparing r with the objectives and with earlier drills, which are
// sorted oldest first.
func (r *Record) Evaluate(earlier []Record, promised cluster.Objectives) {
	r.Findings = []Finding{}
	for _, p := range slices.Concat(r.Phases, r.Wrecks) {
		if p.Error != "" {
			r.addFinding("failed", i18n.New("drill.failed", "The drill failed at %s: %s", p.Name, p.Error))
		}
	}
	if rto := time.Duration(promised.RTO); rto > 0 && r.RTO() > rto {
		r.addFinding("objective", i18n.New("drill.objective",
			"The drill took %s, which exceeds objectives.rto (%s).", i18n.Took(r.RTO()), rto))
	}
	earlier = slices.DeleteFunc(slices.Clone(earlier), func(e Record) bool { return !e.Succeeded() })
	if r.Succeeded() && len(earlier) > 0 {
		r.checkSlower(earlier)
		r.checkVanished(earlier[len(earlier)-1])
	}
}

func (r *Record) addFinding(code string, text i18n.Text) {
	r.Findings = append(r.Findings, Finding{code, text})
}

// checkSlower adds a finding if the drill exceeded the median of this host's last five by more than
// 20% and more than five seconds.
func (r *Record) checkSlower(earlier []Record) {
	var times []time.Duration
	for _, e := range slices.Backward(earlier) {
		if e.Machine == r.Machine && len(times) < 5 {
			times = append(times, e.rtoWithoutReplay())
		}
	}
	slices.Sort(times)
	if len(times) > 0 {
		if median := times[len(times)/2]; r.rtoWithoutReplay() > median+max(median/5, 5*time.Second) {
			r.addFinding("slower", i18n.New("drill.slower",
				"The drill took %s, but usually takes %s on this host. See `salvor backup drill --history`.",
				i18n.Took(r.rtoWithoutReplay()), i18n.Took(median)))
		}
	}
}

// checkVanished adds a finding for each resource that had objects and is no longer served, or that
// had at least ten and now has none.
func (r *Record) checkVanished(last Record) {
	for _, kind := range slices.Sorted(maps.Keys(last.Objects)) {
		resource, _, _ := strings.Cut(kind, ".")
		if slices.Contains([]string{"events", "jobs", "certificatesigningrequests"}, resource) {
			continue // they expire
		}
		if n, served := r.Objects[kind]; !served && last.Objects[kind] > 0 || n == 0 && last.Objects[kind] >= 10 {
			r.addFinding("vanished", i18n.New("drill.vanished",
				"The backup has no %s, but the last drill found %d. If they were deleted by mistake, see `salvor undelete --help`.",
				kind, last.Objects[kind]))
		}
	}
}

// Title says what the phase achieves.
func (p Phase) Title() i18n.Text {
	switch p.Name {
	case LogPhase:
		return i18n.Textf("Shipped log replayed")
	case "restore":
		return i18n.Textf("Backup fetched and restored")
	case "etcd":
		return i18n.Textf("etcd serving")
	case "api":
		return i18n.Textf("API server ready")
	case "token":
		return i18n.Textf("Production token accepted")
	case "pod":
		return i18n.Textf("Pod scheduled")
	case ObjectsPhase:
		return i18n.Textf("Objects read")
	}
	return i18n.Verbatim(p.Name)
}
