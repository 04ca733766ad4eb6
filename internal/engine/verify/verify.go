package verify

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// Subject is a recovered cluster and everything that verification needs.
type Subject struct {
	Fleet   *rpc.Fleet
	Plan    plan.Plan
	Journal []casefile.Entry
	// Facts were gathered after the recovery.
	Facts cluster.Facts
	// EarlierVerdict is the verdict of an earlier verification. It is empty if there was none.
	EarlierVerdict casefile.Verdict
	// LastAttempt is the verdict from a moment ago, if the verification is being retried.
	LastAttempt casefile.Verdict
	// AwaitPods is how long a failed pod check watches for the pods to become ready. The check still
	// fails afterwards, so that the caller repeats all checks.
	AwaitPods time.Duration
}

// liveMember is a member that responded.
type liveMember struct {
	cluster.Member
	cluster.LiveMember
}

// verifier is a Subject together with its responding members.
type verifier struct {
	Subject
	live []liveMember
}

// checkFunc runs one check, or several related ones. found holds the results of the earlier checks.
type checkFunc func(v verifier, ctx context.Context, found []casefile.Check) []casefile.Check

// single adapts a function that returns one check and does not depend on the earlier ones.
func single(check func(verifier, context.Context) casefile.Check) checkFunc {
	return func(v verifier, ctx context.Context, _ []casefile.Check) []casefile.Check {
		return []casefile.Check{check(v, ctx)}
	}
}

// checkFuncs returns every check that a plan can request.
func checkFuncs() map[plan.Check]checkFunc {
	return map[plan.Check]checkFunc{
		plan.CheckLeader:    single(verifier.leader),
		plan.CheckMembers:   single(verifier.members),
		plan.CheckClusterID: single(verifier.clusterID),
		plan.CheckAlarms: func(v verifier, ctx context.Context, _ []casefile.Check) []casefile.Check {
			return append([]casefile.Check{v.alarms(ctx)}, v.quota()...)
		},
		plan.CheckRevision:     single(verifier.revision),
		plan.CheckHash:         single(verifier.hash),
		plan.CheckContent:      single(verifier.content),
		plan.CheckCanary:       single(verifier.canary),
		plan.CheckOldWatch:     single(verifier.oldWatch),
		plan.CheckDataPlane:    single(verifier.dataPlane),
		plan.CheckFinished:     single(verifier.finished),
		plan.CheckLinks:        verifier.allLinks,
		plan.CheckHooks:        single(verifier.hooks),
		plan.CheckApplications: verifier.applications,
		plan.CheckVersions:     verifier.versions,
		plan.CheckVelero:       verifier.velero,
		plan.CheckAPI:          func(v verifier, ctx context.Context, _ []casefile.Check) []casefile.Check { return v.api(ctx) },
		plan.CheckNextStart:    func(v verifier, _ context.Context, _ []casefile.Check) []casefile.Check { return v.nextStart() },
		plan.CheckLasting: func(v verifier, ctx context.Context, _ []casefile.Check) []casefile.Check {
			return v.lastingEffects(ctx)
		},
		plan.CheckSteps:  func(v verifier, _ context.Context, found []casefile.Check) []casefile.Check { return v.steps(found) },
		plan.CheckSource: func(v verifier, _ context.Context, _ []casefile.Check) []casefile.Check { return v.source() },
	}
}

// Verify runs the checks that the plan requests. The verdict does not pass if no check applies,
// or if the plan requests a check that this version does not support.
func Verify(ctx context.Context, s Subject, now time.Time) casefile.Verdict {
	v := verifier{Subject: s}
	for _, name := range s.Plan.Expect.Members {
		m, _ := s.Plan.Config.Member(name)
		f, _ := s.Facts.Member(name)
		if live, responds := f.Live.Get(); responds {
			v.live = append(v.live, liveMember{m, live})
		}
	}
	var checks []casefile.Check
	reached, missed := v.lateWorkers()
	v.Plan.Expect.Nodes = slices.Concat(v.Plan.Expect.Nodes, reached)
	known := checkFuncs()
	for _, name := range s.Plan.Checks() {
		if check := known[name]; check != nil {
			checks = append(checks, check(v, ctx, checks)...)
		} else {
			checks = append(checks, unknown(string(name), i18n.Textf("this version of Salvor does not support this check")))
		}
	}
	checks = append(checks, missed...)
	if s.Plan.Config.Embedded() {
		for i, c := range checks {
			checks[i].Text = rules.ServerVariant(c.Text)
		}
	}
	return casefile.Judge(now, checks)
}

// Explanations that several checks use for an unknown result.
var (
	noMemberResponds   = i18n.Textf("no member responds")
	noAPIServerQueried = i18n.Textf("no API server was queried")
)

// about prefixes an explanation or error with the host or member that it concerns.
func about(subject string, why any) i18n.Text {
	if err, isError := why.(error); isError {
		return i18n.ErrorText(rpc.WithHost(subject, err))
	}
	return i18n.Textf("%s: %v", subject, why)
}

// leader checks that all members agree on one leader.
func (v verifier) leader(context.Context) casefile.Check {
	leaders := map[cluster.ID]bool{}
	for _, m := range v.live {
		leaders[m.Leader] = true
	}
	if len(leaders) != 1 || leaders[0] { // a member without a leader reports the ID 0
		return failed("one-leader", "verify.no-leader", "There is no single leader: %s.",
			i18n.Textf("%d of %d {member|members} {1:2:responds|respond}, and they report %d distinct leader {ID|IDs}", len(v.live), len(v.Plan.Expect.Members), len(leaders)))
	}
	for _, m := range v.live {
		if m.MemberID == m.Leader {
			return passed("one-leader", v.ofMembers("live"), "verify.one-leader", "One leader: %s.", m.Name)
		}
	}
	return failed("one-leader", "verify.no-leader", "There is no single leader: %s.", i18n.Textf("the leader is not one of the responding members"))
}

// members checks that every member lists exactly the planned voting members.
func (v verifier) members(context.Context) casefile.Check {
	want := slices.Sorted(slices.Values(v.Plan.Expect.Members))
	if len(v.live) != len(want) {
		return membersDiffer(want, i18n.Textf("only %d responding", len(v.live)))
	}
	for _, m := range v.live {
		entries, known := m.Members.Get()
		if !known {
			return unknown("members", m.Members.Explain())
		}
		if got := voterNames(entries, v.Plan.Config.Members); got != strings.Join(want, ", ") {
			return membersDiffer(want, m.Name+": "+got)
		}
	}
	return passed("members", v.ofMembers("live.members"), "verify.members", "The members are as planned: %s.", strings.Join(want, ", "))
}

// voterNames lists the entries under their configured names.
func voterNames(list []cluster.MemberEntry, configured []cluster.Member) string {
	var out []string
	for _, e := range list {
		name := e.Name
		for _, m := range configured {
			if m.IsNamed(e.Name) {
				name = m.Name
			}
		}
		if e.Learner {
			name += " (learner)"
		}
		out = append(out, name)
	}
	sort.Strings(out)
	return strings.Join(out, ", ")
}

// clusterID checks that every member has the expected cluster ID: the old one, or the one a rebuild
// created.
func (v verifier) clusterID(context.Context) casefile.Check {
	want := v.Plan.Expect.ClusterID
	if v.Plan.Expect.BuiltBy != "" {
		var built struct {
			ClusterID cluster.ID `json:"clusterID"`
		}
		if err := v.decodeResult(v.Plan.Expect.BuiltBy, &built); err != nil {
			return unknown("cluster-id", err)
		}
		want = built.ClusterID
	}
	for _, m := range v.live {
		if m.ClusterID != want {
			return failed("cluster-id", "verify.cluster-id-differs",
				"The cluster ID is wrong: expected %s, found %s. A member of another cluster is running.", want, m.Name+": "+m.ClusterID.String())
		}
	}
	if len(v.live) == 0 {
		return unknown("cluster-id", noMemberResponds)
	}
	return passed("cluster-id", v.ofMembers("live"), "verify.cluster-id", "Every member reports cluster ID %s.", want)
}

func (v verifier) alarms(context.Context) casefile.Check {
	var found []string
	for _, m := range v.live {
		alarms, known := m.Alarms.Get()
		if !known {
			return unknown("alarms", m.Alarms.Explain())
		}
		for _, a := range alarms {
			found = append(found, a.Type+" "+a.MemberID.String())
		}
	}
	switch {
	case len(v.live) == 0:
		return unknown("alarms", noMemberResponds)
	case len(found) > 0:
		return failed("alarms", "verify.alarms", "Active alarms: %s.", strings.Join(found, ", "))
	}
	return passed("alarms", v.ofMembers("live.alarms"), "verify.alarms-none", "No alarms are active.")
}

// revision checks that no client can have seen a higher revision than the members have now.
func (v verifier) revision(context.Context) casefile.Check {
	low := int64(-1)
	for _, m := range v.live {
		if low < 0 || m.Revision < low {
			low = m.Revision
		}
	}
	switch {
	case low < 0:
		return unknown("revision", noMemberResponds)
	case low < v.Plan.Expect.MinRevision:
		return failed("revision", "verify.revision-low",
			"Revision %d is below the highest seen before (%d), so old watches would silently miss events.", low, v.Plan.Expect.MinRevision)
	case v.Plan.KeepsRevision():
		return passed("revision", v.ofMembers("live"), "verify.revision-own",
			"Revision %d continues the chosen history. Clients that saw the other history may be ahead of it.", low)
	}
	return passed("revision", v.ofMembers("live"), "verify.revision",
		"Revision %d is at least the highest seen before (%d), so no client is ahead of it.", low, v.Plan.Expect.MinRevision)
}

// hash checks that all members have the same HashKV at a revision that they all have.
func (v verifier) hash(ctx context.Context) casefile.Check {
	if len(v.live) != len(v.Plan.Expect.Members) {
		return unknown("hash-equal", i18n.Textf("only %d of %d {member|members} {1:2:responds|respond}", len(v.live), len(v.Plan.Expect.Members)))
	}
	if len(v.live) == 0 {
		return unknown("hash-equal", noMemberResponds)
	}
	// Hashing stalls a member's writes, so it is not repeated, and the members take turns.
	if last, ok := passedIn(v.LastAttempt, "hash-equal"); ok {
		return last
	}
	at := v.live[0].Revision
	for _, m := range v.live {
		at = min(at, m.Revision)
	}
	var common cluster.HashKV
	var list []string
	var evidence verdict.Evidence
	hashes, compactions := map[cluster.HashKV]bool{}, map[int64]bool{}
	for _, m := range v.live {
		answer := verifier{v.Subject, []liveMember{m}}.probe(ctx, rpc.ProbeRequest{HashAt: at})[0].Hash
		h, known := answer.Get()
		if !known {
			return unknown("hash-equal", about(m.Name, answer.Explain()))
		}
		compactions[h.CompactRevision], evidence = true, append(evidence, verdict.Observed(m.Name+": hash", answer)...)
		common = cluster.HashKV{Revision: at, CompactRevision: h.CompactRevision, Hash: h.Hash}
		hashes[common] = true
		list = append(list, fmt.Sprintf("%s %d (compacted %d)", m.Name, h.Hash, h.CompactRevision))
	}
	if len(compactions) > 1 {
		return unknown("hash-equal", i18n.Textf("a compaction came between the hashes: %s", strings.Join(list, ", ")))
	}
	if len(hashes) != 1 {
		return failed("hash-equal", "verify.hash-differs",
			"The members have different data: %s. Do not let clients reconnect.", strings.Join(list, ", "))
	}
	return passed("hash-equal", evidence, "verify.hash-equal",
		"{3:|All }%[3]d {member has|members have} the same data: HashKV %[2]d at revision %[1]d.", at, common.Hash, len(v.live))
}

// content checks that the members have exactly the live keys of the source.
func (v verifier) content(ctx context.Context) casefile.Check {
	from := v.Plan.Expect.ContentFrom
	if from == "" {
		return skipped("content", "verify.content-living",
			"The data stayed in the running cluster, so there is no source to compare it with.")
	}
	if v.Plan.ServesFirst() {
		return v.seedContent()
	}
	// The check reads all data, at a revision that cannot change, so once on every member is enough.
	_, allResponded := passedIn(v.LastAttempt, "members")
	if last, ok := passedIn(v.LastAttempt, "content"); ok && allResponded {
		return last
	}
	var image struct {
		Content cluster.Content `json:"content"`
	}
	var built struct {
		Revision int64 `json:"revision"`
	}
	if err := v.decodeResult(from, &image); err != nil {
		return unknown("content", err)
	}
	if err := v.decodeResult(v.Plan.Expect.BuiltBy, &built); err != nil {
		return unknown("content", err)
	}
	if len(v.live) == 0 {
		return unknown("content", noMemberResponds)
	}
	compacted := false
	answers := v.probe(ctx, rpc.ProbeRequest{ContentAt: built.Revision})
	for i, a := range answers {
		switch content, known := a.Content.Get(); {
		case a.ContentCompacted:
			compacted = true
		case !known:
			return unknown("content", about(v.live[i].Name, a.Content.Explain()))
		case content.SHA256 != image.Content.SHA256 || content.Keys != image.Content.Keys:
			return failed("content", "verify.content-differs",
				"The content differs from the source: expected %d {key|keys}, found %s.",
				image.Content.Keys, fmt.Sprintf("%s: %d", v.live[i].Name, content.Keys))
		}
	}
	if compacted {
		return v.contentAfterCompaction(ctx, built.Revision)
	}
	return passed("content", append(v.ofStep(from), v.ofProbes(answers, "content")...), "verify.content-equal",
		"All keys match the source: %d {key|keys} at revision %d, sha256 %s.",
		image.Content.Keys, built.Revision, shortDigest(image.Content.SHA256))
}

// source reports how much of the data is verified, if it was recovered from a damaged db. No check
// of the new cluster could determine that.
func (v verifier) source() []casefile.Check {
	if !v.Plan.Source.NeedsPageRecovery {
		return nil
	}
	var image struct {
		Image    string `json:"image"`
		Proven   int64  `json:"proven"`
		Probable int64  `json:"probable"`
		Missing  int64  `json:"missing"`
	}
	if err := v.decodeResult(v.Plan.Expect.ContentFrom, &image); err != nil {
		return []casefile.Check{unknown("source", err)}
	}
	return []casefile.Check{{Name: "source", Result: casefile.NotApplicable,
		Text: i18n.New("verify.source",
			"The data comes from a damaged db: %d {object is|objects are} verified, %d {is|are} only probably correct, and %d {revision is|revisions are} known to be missing. See %s for details. Check important objects before you rely on them.",
			image.Proven, image.Probable, image.Missing, image.Image+".json")}}
}

// passedIn returns a verdict's check with the given name, if it passed.
func passedIn(v casefile.Verdict, name string) (casefile.Check, bool) {
	for _, c := range v.Checks {
		if c.Name == name && c.Result.Passed() {
			return c, true
		}
	}
	return casefile.Check{}, false
}

func shortDigest(s string) string { return s[:min(16, len(s))] }

// canary checks that the plan's test write succeeded.
func (v verifier) canary(context.Context) casefile.Check {
	for _, e := range v.Journal {
		s, ok := v.Plan.Step(e.Step)
		if !ok || e.Event != casefile.EventDone || s.Action.Kind() != action.KindCanary {
			continue
		}
		var r struct {
			Revision int64 `json:"revision"`
		}
		if err := json.Unmarshal(e.Result, &r); err == nil && r.Revision > 0 {
			return passed("canary", v.ofStep(s.ID), "verify.canary",
				"A new key was written, read from every member and seen by a watch, at revision %d.", r.Revision)
		}
	}
	if v.Plan.HasStep(action.KindCanary) {
		return failed("canary", "verify.canary-missing",
			"No test write was recorded, so it is unconfirmed that the cluster accepts writes.")
	}
	return skipped("canary", "verify.canary-none", "No test key was written, because this verification is read-only.")
}

// oldWatch checks that a watch from before a rebuild is rejected. A watch that stayed open would
// silently miss events.
func (v verifier) oldWatch(ctx context.Context) casefile.Check {
	from := v.Plan.Expect.WatchRefusedFrom
	if from == 0 {
		return watchesStayValid("old-watch")
	}
	if len(v.live) == 0 {
		return unknown("old-watch", noMemberResponds)
	}
	answers := v.probe(ctx, rpc.ProbeRequest{WatchFrom: from})
	for i, a := range answers {
		switch rejected, known := a.Compacted.Get(); {
		case !known:
			return unknown("old-watch", about(v.live[i].Name, a.Compacted.Explain()))
		case !rejected:
			return failed("old-watch", "verify.old-watch-open",
				"An old watch (revision %d) stays open without an error, so clients miss events. Restart kube-apiserver and the node agents.", from)
		}
	}
	return passed("old-watch", v.ofProbes(answers, "compacted"), "verify.old-watch",
		"An old watch (revision %d) is rejected as compacted, so clients relist and miss no events.", from)
}

// probe queries all responding members concurrently. If a request fails, every part of its answer
// is unknown.
func (v verifier) probe(ctx context.Context, r rpc.ProbeRequest) []rpc.ProbeAnswer {
	return wait.Parallel(v.live, func(m liveMember) (a rpc.ProbeAnswer) {
		request := r
		request.Member = m.Name
		h, err := v.Fleet.Host(m.Host)
		if err == nil {
			a, err = h.Probe(ctx, v.Plan.Config, request)
		}
		if err != nil {
			return rpc.ProbeAnswer{Hash: cluster.Unknown[cluster.HashKV]("%v", err),
				Content: cluster.Unknown[cluster.Content]("%v", err), Compacted: cluster.Unknown[bool]("%v", err)}
		}
		return a
	})
}

// decodeResult decodes what a step reported. It returns an error if the step is not done.
func (v verifier) decodeResult(id plan.StepID, into any) error {
	return casefile.Result(v.Journal, id, into)
}

func watchesStayValid(name string) casefile.Check {
	return skipped(name, "verify.old-watch-living",
		"The cluster ID and revision are unchanged, so old watches remain valid.")
}

func membersDiffer(want []string, found any) casefile.Check {
	return failed("members", "verify.members-differ",
		"The members are not as planned: expected %s, found %s.", strings.Join(want, ", "), found)
}
