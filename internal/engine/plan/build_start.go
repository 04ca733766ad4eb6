package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// forceLeft tells that a quorum serves and lacks nothing but that
// --force-new-cluster is taken out of a file.
func forceLeft(d diagnose.Diagnosis) bool {
	c, ok := d.Chosen()
	if !ok || c.Kind != diagnose.FromQuorum {
		return false
	}
	found := false
	for _, f := range d.Findings {
		if f.Severity == diagnose.Critical && len(f.CausedBy) == 0 {
			if f.Code != diagnose.ForceLeft {
				return false
			}
			found = true
		}
	}
	return found
}

func (b *builder) forced(m cluster.Member) []string {
	f, _ := b.facts.Member(m.Name)
	return f.Start.Value.Forced
}

// startupFiles takes --force-new-cluster out of what starts these members, static pods
// or all others.
func (b *builder) startupFiles(members []cluster.Member, pods bool, needs ...StepID) []StepID {
	var out []StepID
	for _, m := range members {
		if files := b.forced(m); len(files) > 0 && (m.Run.StaticPod != "") == pods {
			out = append(out, b.add(m.Host, m.Name, action.CorrectStartup{Member: m.Name, Files: files}, needs...))
		}
	}
	return out
}

// correctStartups does so in a cluster that lives on, before anything else: whoever is
// started by chance in the middle would throw the others out. A static pod that
// serves is started anew for it, since its kubelet does that for every change of a
// manifest; one that is to be replaced gets a manifest without the flag when it
// joins.
func (b *builder) correctStartups() []StepID {
	replaced := append(b.within(bad()...), b.condemned()...)
	all := slices.DeleteFunc(slices.Clone(b.facts.Config.Members), func(m cluster.Member) bool {
		return m.Run.StaticPod != "" && slices.ContainsFunc(replaced, func(r cluster.Member) bool { return r.Name == m.Name })
	})
	running := b.within(diagnose.StateServing, diagnose.StateNoQuorum, diagnose.StateLearner)
	runs := func(m cluster.Member) bool {
		return m.Run.StaticPod != "" && slices.ContainsFunc(running, func(r cluster.Member) bool { return r.Name == m.Name })
	}
	needs := append(b.startupFiles(all, false), b.startupFiles(slices.DeleteFunc(slices.Clone(all), runs), true)...)
	for _, m := range all {
		files := b.forced(m)
		if len(files) == 0 || !runs(m) || b.err != nil {
			continue
		}
		if b.voters > 1 && b.answering-1 < b.voters/2+1 {
			b.err = i18n.Errorf("%w: taking --force-new-cluster out of %s starts %s anew, which would leave %d of %d voters meanwhile; bring another member back first",
				ErrRefused, files[0], m.Name, b.answering-1, b.voters)
			return nil
		}
		stop := b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, b.quiet(m, needs)...)
		mend := b.add(m.Host, m.Name, action.CorrectStartup{Member: m.Name, Files: files}, stop)
		needs = []StepID{b.add(m.Host, m.Name, b.start(m, cluster.InitialCluster(b.facts.Config.Members)), mend)}
	}
	return needs
}

// start starts a member that has its data. A static pod's manifest gets the list, if it takes one.
func (b *builder) start(m cluster.Member, list string) action.StartMember {
	if m.Run.StaticPod == "" || b.memberFacts(m.Name).Start.Value.Refuses != "" {
		list = ""
	}
	return action.StartMember{Member: m.Name, InitialCluster: list}
}

// unstartable refuses a plan that starts a member on what the next start would not
// find: the data that is put in place would never be read.
func (p Plan) unstartable(f cluster.Facts) error {
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.CorrectStartup); ok && slices.Contains(a.Files, cluster.OwnCommand) {
			return i18n.Errorf("%w: the command of %s in salvor.yaml sets --force-new-cluster, which would throw all other members out: take it out there", ErrRefused, a.Member)
		}
		a, ok := s.Action.(action.StartMember)
		if !ok {
			continue
		}
		m, _ := f.Member(a.Member)
		switch start := m.Start.Value; {
		case start.Unmounted:
			return i18n.Errorf("%w: no mount of %s's static pod carries its --data-dir %s: etcd would write into its container; `salvor explain %s`", ErrRefused, a.Member, start.DataDir, diagnose.DataNotMounted)
		case start.WALUnmounted != "":
			return i18n.Errorf("%w: no mount of %s's static pod carries its --wal-dir %s: etcd would write into its container; `salvor explain %s`", ErrRefused, a.Member, start.WALUnmounted, diagnose.DataNotMounted)
		case start.Other != "":
			return i18n.Errorf("%w: %s would be started on %s, which is not what salvor.yaml says: `salvor explain %s`", ErrRefused, a.Member, start.Other, diagnose.StartsElsewhere)
		case len(start.Deletes) > 0:
			return i18n.Errorf("%w: each start of %s would take its data away: `%s`; `salvor explain %s`", ErrRefused, a.Member, start.Deletes[0], diagnose.StartDeletes)
		case len(start.Gone) > 0 && len(a.Clients) > 0:
			return i18n.Errorf("%w: %s would have to join the living cluster, and nothing is there to start it: put %s back first, from a backup (`salvor vault put-back`) or from another machine with its names and addresses changed",
				ErrRefused, a.Member, start.Gone[0])
		case start.Refuses != "" && len(a.Clients) > 0:
			return i18n.Errorf("%w: %s would have to join the living cluster, and cannot be told to: %s", ErrRefused, a.Member, start.Refuses)
		}
	}
	return nil
}
