package diagnose_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestAlarmsOmitExplainedFindings(t *testing.T) {
	const info, warning, critical = rules.Info, rules.Warning, rules.Critical
	for _, x := range []struct {
		cause, effect rules.Severity
		follows       bool
		want          string
	}{
		{critical, critical, true, "cause"}, {critical, warning, true, "cause"}, {warning, warning, true, "cause"},
		{warning, critical, true, "cause effect"}, {critical, warning, false, "cause effect"}, {info, warning, true, "effect"},
	} {
		d := diagnose.Diagnosis{Findings: []rules.Finding{{Code: "cause", Severity: x.cause}, {Code: "effect", Severity: x.effect}}}
		if x.follows {
			d.Findings[1].CausedBy = []rules.Code{"cause"}
		}
		var got []string
		for _, f := range d.Alarms() {
			got = append(got, string(f.Code))
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("%+v: got alarms for %v", x, got)
		}
	}
}

func TestJudged(t *testing.T) {
	d := diagnose.Diagnosis{Unjudged: []rules.Unjudged{{Codes: []rules.Code{"unread"}}, {Codes: []rules.Code{"skipped"}, Skipped: true}}}
	if d.Judged("unread") || !d.Judged("skipped") || !d.Judged("other") || d.Unread() != 1 {
		t.Errorf("Judged: unread %v, skipped %v, other %v, with %d unread; want false, true, true and 1", d.Judged("unread"), d.Judged("skipped"), d.Judged("other"), d.Unread())
	}
	if d.Unknown = []i18n.Text{i18n.Stored("unknown.host", "hm1", "down")}; d.Judged("other") {
		t.Error("Judged = true with an unreachable host, want false")
	}
}

func TestExplainAndNeedsOf(t *testing.T) {
	if page, ok := rules.Explain(rules.DiskFull, i18n.English); !ok || !strings.Contains(page, string(rules.DiskFull)) || !slices.Contains(rules.NeedsOf(rules.DiskFull), rules.NeedSpace) {
		t.Errorf("disk-full needs %v, want space; its page:\n%s", rules.NeedsOf(rules.DiskFull), page)
	}
	if page, ok := rules.Explain("no-such-class", i18n.English); ok || rules.NeedsOf("no-such-class") != nil {
		t.Errorf("an unknown code has needs or a page:\n%s", page)
	}
}

func TestMayServeUnqueried(t *testing.T) {
	for reason, want := range map[cluster.Reason]bool{"": true, cluster.ReasonLogin: true, cluster.ReasonRefused: false, cluster.ReasonSilent: false, cluster.ReasonCutOff: false} {
		m := stories.Serving().Member("m1")
		if diagnose.MayServeUnqueried(*m) {
			t.Fatal("a member that responded counts as not queried")
		}
		if m.Live = cluster.WithReason(reason, cluster.Unknown[cluster.LiveMember]("no answer")); diagnose.MayServeUnqueried(*m) != want {
			t.Errorf("running with reason %q: got %v, want %v", reason, !want, want)
		}
		if m.Process.Value.Running = false; diagnose.MayServeUnqueried(*m) {
			t.Errorf("stopped with reason %q: got true, want false", reason)
		}
	}
}

func TestKnownEtcdVersionBugs(t *testing.T) {
	const hazard, race, zombies = rules.VersionHazard, rules.VersionRace, rules.VersionZombies
	for version, want := range map[string][]rules.Code{
		"3.4.0": {race}, "3.4.37": {race}, "3.4.38": nil,
		"3.5.5": {hazard}, "3.5.6": {race, zombies}, "3.5.22": {race, zombies}, "3.5.23": {zombies}, "3.5.25": {zombies}, "3.5.26": nil,
		"3.6.4": {race}, "3.6.5": nil,
	} {
		w := stories.HealthyControlPlane()
		for _, m := range []string{"m1", "m2", "m3"} {
			w.Member(m).Live.Value.Version = version
		}
		d := diagnose.Diagnose(w.Facts)
		for _, c := range []rules.Code{hazard, race, zombies} {
			if has(d.Findings, c) != slices.Contains(want, c) {
				t.Errorf("%s has %s = %v, want findings %v", version, c, has(d.Findings, c), want)
			}
		}
	}
}
