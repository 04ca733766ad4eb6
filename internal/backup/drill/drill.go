// Package drill starts a throwaway control plane on a copy of a backup, in a network that
// has only loopback, tries it, and holds the result against earlier ones. It changes nothing
// outside its scratch folder.
package drill

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Record is the result of one drill.
type Record struct {
	Cluster string `json:"cluster"`
	// Backup is the ID of what was restored.
	Backup string `json:"backup"`
	// At is when it began, Machine where.
	At      time.Time `json:"at"`
	Machine string    `json:"machine"`
	// RPO is the backup's age then, in seconds; a shipped log is not counted.
	RPO float64 `json:"rpoSeconds"`
	// Log is there when the shipped log was replayed on the backup.
	Log *Log `json:"log,omitempty"`
	// Bytes is the size of its snapshot, Memory the sum of the peaks of the copy's programs.
	Bytes  int64 `json:"bytes"`
	Memory int64 `json:"memoryBytes"`
	// Version is the API server's.
	Version string `json:"version,omitempty"`
	// Phases are log (where one is replayed), restore, etcd, api, token, pod and objects, as far as it came.
	Phases []Phase `json:"phases"`
	// Wrecks are the scenarios that were played on made-up data of this size.
	Wrecks []Phase `json:"wrecks,omitempty"`
	// Objects are counted by resource.group; -1 where that needs something outside.
	Objects map[string]int `json:"objects,omitempty"`
	// Findings are empty when all is well.
	Findings []Finding `json:"findings"`
}

// Log is how far the shipped log has led.
type Log struct {
	// Revision is the one that the copy got.
	Revision int64 `json:"revision"`
	// Lost is the age of the log's end, in seconds: the most that a recovery would have lost.
	Lost float64 `json:"lostSeconds"`
}

// LogPhase fetches the backup with the log after it, and replays that.
const LogPhase = "log"

// Phase is one thing that was tried.
type Phase struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
	// Error says why it has failed.
	Error string `json:"error,omitempty"`
	// Skipped tells that there was nothing to try it with.
	Skipped bool `json:"skipped,omitempty"`
}

// Finding is a failure or a regression.
type Finding struct {
	// Code is failed, slower, vanished or objective.
	Code string    `json:"code"`
	Text i18n.Text `json:"text"`
}

// RTO is how long all phases took.
func (r Record) RTO() (sum time.Duration) {
	for _, p := range r.Phases {
		sum += p.Took()
	}
	return sum
}

// Lost is the span whose writes a recovery would have lost, at most.
func (r Record) Lost() time.Duration {
	if r.Log != nil {
		return time.Duration(r.Log.Lost) * time.Second
	}
	return time.Duration(r.RPO) * time.Second
}

// steady is the RTO without the replay, which depends on when the last backup was made.
func (r Record) steady() time.Duration {
	if len(r.Phases) > 0 && r.Phases[0].Name == LogPhase {
		return r.RTO() - r.Phases[0].Took()
	}
	return r.RTO()
}

// Took is how long it took.
func (p Phase) Took() time.Duration { return time.Duration(p.Seconds * float64(time.Second)) }

// Total is the number of all objects.
func (r Record) Total() (sum int) {
	for _, n := range r.Objects {
		sum += max(n, 0)
	}
	return sum
}

// Whole tells that no phase has failed.
func (r Record) Whole() bool {
	return !slices.ContainsFunc(r.Phases, func(p Phase) bool { return p.Error != "" })
}

var errSkipped = i18n.Errorf("skipped")

// Try times a phase, and tells whether it went well.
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

// Judge sets the findings. Earlier drills come oldest first.
func (r *Record) Judge(earlier []Record, promised cluster.Objectives) {
	r.Findings = []Finding{}
	for _, p := range slices.Concat(r.Phases, r.Wrecks) {
		if p.Error != "" {
			r.find("failed", p.Name, p.Error)
		}
	}
	if rto := time.Duration(promised.RTO); rto > 0 && r.RTO() > rto {
		r.find("objective", i18n.Took(r.RTO()), rto)
	}
	earlier = slices.DeleteFunc(slices.Clone(earlier), func(e Record) bool { return !e.Whole() })
	if r.Whole() && len(earlier) > 0 {
		r.slower(earlier)
		r.vanished(earlier[len(earlier)-1])
	}
}

func (r *Record) find(code string, args ...any) {
	r.Findings = append(r.Findings, Finding{code, i18n.New("drill."+code, args...)})
}

// slower is a fifth, and five seconds, over the median of this machine's last five.
func (r *Record) slower(earlier []Record) {
	var times []time.Duration
	for _, e := range slices.Backward(earlier) {
		if e.Machine == r.Machine && len(times) < 5 {
			times = append(times, e.steady())
		}
	}
	if slices.Sort(times); len(times) > 0 {
		if usual := times[len(times)/2]; r.steady() > usual+max(usual/5, 5*time.Second) {
			r.find("slower", i18n.Took(r.steady()), i18n.Took(usual))
		}
	}
}

// vanished is a kind that had objects and is served no more, or had ten and has none.
func (r *Record) vanished(last Record) {
	for _, kind := range slices.Sorted(maps.Keys(last.Objects)) {
		resource, _, _ := strings.Cut(kind, ".")
		if slices.Contains([]string{"events", "jobs", "certificatesigningrequests"}, resource) {
			continue // they expire
		}
		if n, served := r.Objects[kind]; !served && last.Objects[kind] > 0 || n == 0 && last.Objects[kind] >= 10 {
			r.find("vanished", kind, last.Objects[kind])
		}
	}
}
