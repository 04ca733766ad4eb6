package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// signAge is how old a log line may be and still speak of the present;
// signFresh is how old it may be and still make a cause likely.
const (
	signAge   = 2 * time.Hour
	signFresh = 15 * time.Minute
)

// said is one sign with where it was said.
type said struct {
	host, subject, component, source string
	// previous is true when an earlier run of the component said it.
	previous bool
	sign     cluster.Sign
	now      time.Time
}

// said collects the signs of some causes that are not too old, by host.
func (v view) said(causes ...cluster.Cause) []said {
	var out []said
	for _, h := range v.facts.Hosts {
		now := v.clockOf(h)
		for _, l := range h.Node.Logs {
			for _, s := range l.Signs.Value {
				if !l.Signs.OK || !slices.Contains(causes, s.Cause) || (!s.Last.IsZero() && now.Sub(s.Last) > signAge) {
					continue
				}
				subject := h.Name
				if l.Member != "" {
					subject = l.Member
				}
				out = append(out, said{h.Name, subject, l.Component, l.Source, l.Previous, s, now})
			}
		}
	}
	return out
}

// clockOf is a host's own clock, the coordinator's where it is not known.
func (v view) clockOf(h cluster.HostFacts) time.Time {
	if h.Reached.OK && !h.Reached.Value.Clock.IsZero() {
		return h.Reached.Value.Clock
	}
	return v.facts.At
}

// evidence is a sign as it is told: source, count, time, and the line itself.
func (s said) evidence() string {
	at := ""
	if !s.sign.Last.IsZero() {
		at = ", last at " + stamp(s.sign.Last)
	}
	return fmt.Sprintf("%s: %d×%s: %s", s.source, s.sign.Count, at, s.sign.Sample)
}

// gather makes one sighting of all signs of a subject.
func gatherSigns(all []said) []sighting {
	var out []sighting
	at := map[string]int{}
	for _, s := range all {
		i, ok := at[s.subject]
		if !ok {
			i = len(out)
			at[s.subject] = i
			out = append(out, sighting{s.subject, []any{s.component, s.words()}, nil})
		}
		out[i].evidence = append(out[i].evidence, s.evidence())
	}
	return out
}

// findSigns finds the hosts or members whose logs name one of the causes.
func findSigns(causes ...cluster.Cause) func(view) []sighting {
	return func(v view) []sighting { return gatherSigns(v.said(causes...)) }
}

// findKernel finds the hosts whose kernel names one of the causes.
func findKernel(causes ...cluster.Cause) func(view) []sighting {
	return func(v view) []sighting {
		var out []said
		for _, h := range v.facts.Hosts {
			now := v.clockOf(h)
			for _, s := range h.Node.Kernel.Value {
				if h.Node.Kernel.OK && slices.Contains(causes, s.Cause) && (s.Last.IsZero() || now.Sub(s.Last) <= signAge) {
					out = append(out, said{h.Name, h.Name, "kernel", "kernel", false, s, now})
				}
			}
		}
		return gatherSigns(out)
	}
}

// rateSign says how sure a cause is that only log lines name: likely while
// they are fresh, possible when they are old or nobody knows how old.
func rateSign(v view, s sighting) (Confidence, []string) {
	newest := time.Time{}
	now := v.facts.At
	for _, h := range v.facts.Hosts {
		all := append([]cluster.LogFacts{{Component: "kernel", Source: "kernel", Signs: h.Node.Kernel}}, h.Node.Logs...)
		for _, l := range all {
			for _, sign := range l.Signs.Value {
				if mentions(s.evidence, l.Source, sign.Sample) && sign.Last.After(newest) {
					newest, now = sign.Last, v.clockOf(h)
				}
			}
		}
	}
	switch {
	case newest.IsZero():
		return Possible, []string{"the lines carry no time: they may be old"}
	case now.Sub(newest) > signFresh:
		return Possible, []string{fmt.Sprintf("the last such line is %s old", now.Sub(newest).Round(time.Minute))}
	}
	return Likely, nil
}

func mentions(evidence []string, source, sample string) bool {
	for _, e := range evidence {
		if strings.HasPrefix(e, source+": ") && strings.HasSuffix(e, ": "+sample) {
			return true
		}
	}
	return false
}

// components keeps the signs of some components.
func components(all []said, names ...string) []said {
	var out []said
	for _, s := range all {
		for _, n := range names {
			if s.component == n {
				out = append(out, s)
			}
		}
	}
	return out
}

// again is how often at least something is said that lasts: caches read again,
// and who wants to lead asks again, every few seconds.
const again = 2 * time.Minute

// old tells that a line would have been said again if it still held.
func (s said) old() bool { return !s.sign.Last.IsZero() && s.now.Sub(s.sign.Last) > again }

// lately is how often it was said in the two minutes up to its last line.
func (s said) lately() int { return s.sign.Count - s.sign.Earlier }

// past tells that a line is of an earlier run, or old.
func (s said) past() bool { return s.previous || s.old() }

// warmUp is how long an API server may take after its start to know its roles and
// to fill its caches. It refuses its clients until then.
const warmUp = time.Minute

// ofAStart tells that a line was last said before an API server was warm: that of
// the same machine, or one that is ready now. Ages are compared, since the clocks of
// two machines may differ.
func (v view) ofAStart(s said) bool {
	return !s.sign.Last.IsZero() && slices.ContainsFunc(v.kubes(), func(k kubeView) bool {
		since := k.facts.Running.Value["kube-apiserver"].Since
		return !since.IsZero() && (k.host == s.host || v.apiReady(k.host)) && k.now.Sub(since)-s.now.Sub(s.sign.Last) < warmUp
	})
}

// startedSince tells that who said a line runs, and was started after it.
func (v view) startedSince(s said) bool {
	k, _ := v.kube(s.host)
	return !s.sign.Last.IsZero() && k.facts.Running.Value[s.component].Since.After(s.sign.Last)
}

// lived is longer than a program runs that cannot start.
const lived = time.Minute

// outlived tells that a later run of the same program got past its start: what ended
// an earlier one is not why it is down now.
func (v view) outlived(s said) bool {
	h, _ := v.facts.Host(s.host)
	return !s.sign.Last.IsZero() && slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool {
		return l.Component == s.component && (l.Member == "" || l.Member == s.subject) && l.Oldest.After(s.sign.Last) && l.Newest.Sub(l.Oldest) > lived
	})
}

// findRepeated finds the hosts whose logs name a cause that is said again as long as it lasts.
func findRepeated(cause cluster.Cause) func(view) []sighting {
	return func(v view) []sighting { return gatherSigns(slices.DeleteFunc(v.said(cause), said.old)) }
}

// goingOn gives the complaints of an API server's clients that were made so often and
// are not over. A client that is still refused says so again, and is heard then.
func (v view) goingOn(cause cluster.Cause, least int) []said {
	return slices.DeleteFunc(v.said(cause), func(s said) bool { return s.lately() < least || s.old() || v.ofAStart(s) || v.startedSince(s) })
}

// merged makes one sighting of all that have the same subject.
func merged(all []sighting) []sighting {
	var out []sighting
	at := map[string]int{}
	for _, s := range all {
		if i, ok := at[s.subject]; ok {
			out[i].evidence = append(out[i].evidence, s.evidence...)
			continue
		}
		at[s.subject] = len(out)
		out = append(out, s)
	}
	return out
}

// How often something has to be said that is ordinary when it is said once:
// conflicts that make a quarrel, a cache that is behind, a client that is refused, a
// heartbeat that is late, tokens that are more than one person's old one.
const (
	fights      = 50
	regressions = 5
	refusals    = 3
	lateBeats   = 5
	manyTokens  = 10
)

// often keeps the signs that were counted so often.
func often(all []said, least int) []said {
	return slices.DeleteFunc(all, func(s said) bool { return s.sign.Count < least })
}
