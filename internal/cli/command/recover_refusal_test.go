package command

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/test/captured"
)

// TestRefusalSuggestsNextStep checks that a refusal gives its reason and the next command, in
// each language.
func TestRefusalSuggestsNextStep(t *testing.T) {
	for lang, want := range map[string][]string{
		"en": {"refusing to act", "not currently valid", "→ Check the clock, then renew", "`salvor cluster certs renew`", "/c/x"},
		"zh": {"拒绝执行", "证书", "→ 先核对时钟", "`salvor cluster certs renew`", "诊断结果保存在 /c/x"},
	} {
		w := stories.Named("certs-expired").World
		d := diagnose.Diagnose(w.Facts)
		_, err := plan.Build(w.Facts, d, plan.Choices{Case: "c", Token: "t"})
		if !errors.Is(err, plan.ErrRefused) {
			t.Fatal(err)
		}
		var output bytes.Buffer
		sess := &session.Session{UI: &console.UI{Out: io.Discard, Err: &output, Lang: lang, Format: "text"}}
		exit.Print(sess.UI, explainRefusal(sess, err, d, casefile.Directory{Dir: "/c/x"}), exit.Findings)
		for _, s := range want {
			if !strings.Contains(output.String(), s) {
				t.Errorf("%s: output lacks %q:\n%s", lang, s, output.String())
			}
		}
	}
}

func TestRefusalDoesNotSuggestRefusedCommand(t *testing.T) {
	for _, verb := range []diagnose.Verb{diagnose.VerbPlan, diagnose.VerbRecover} {
		d := diagnose.Diagnosis{}.WithStep(diagnose.Step{Kind: diagnose.StepPlan, Salvor: diagnose.Command{Verb: verb}})
		next := d.Next
		var advice interface{ Hint() i18n.Text }
		err := explainRefusal(&session.Session{UI: &console.UI{Format: "json"}}, plan.ErrRefused, d, casefile.Directory{})
		if !errors.As(err, &advice) || strings.Contains(advice.Hint().String(), next) || !strings.Contains(advice.Hint().String(), "salvor diagnose") {
			t.Errorf("with Next = %q: got %#v, want a hint to run salvor diagnose instead", next, err)
		}
	}
}

func everyIncident(t *testing.T) map[string]cluster.Facts {
	t.Helper()
	recorded, err := captured.Read("../../engine/diagnose/testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]cluster.Facts{}
	for name, c := range recorded {
		all["captured-"+name] = c.Facts
	}
	for name, s := range stories.All() {
		all["story-"+name] = s.World.Facts
	}
	for i, fixture := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		fixture.Break(w)
		all[fmt.Sprintf("fixture-%d-%s", i, fixture.Code)] = w.Facts
	}
	return all
}

// refusalScreen returns the output of a refusal, and its height on a terminal with 80 columns.
func refusalScreen(t *testing.T, ui *console.UI, refusal error, d diagnose.Diagnosis, f cluster.Facts) (text string, rows int) {
	t.Helper()
	var out strings.Builder
	ui.Out, ui.Err = &out, &out
	refusal = explainRefusal(&session.Session{UI: ui}, refusal, d, casefile.Directory{Dir: "/root/.local/state/salvor/cases/20261121-031500-prod-6030"})
	if err := diagnosisAbove(refusal)(&out, d, f, report.Options{Lang: ui.Language(), Verbose: ui.Verbose}); err != nil {
		t.Fatal(err)
	}
	exit.Print(ui, errors.Join(refusal), exit.Code(refusal))
	for line := range strings.Lines(out.String()) {
		columns := 0
		for _, r := range strings.TrimSuffix(line, "\n") {
			if columns++; r >= '、' { // Chinese characters take two
				columns++
			}
		}
		rows += 1 + max(0, columns-1)/80
	}
	return out.String(), rows
}

// reasonsOf returns the sentences with which a refusal can explain itself.
func reasonsOf(d diagnose.Diagnosis) []string {
	all := []string{d.Summary.String()}
	for _, f := range d.Findings {
		all = append(all, f.Text.String())
	}
	for _, a := range d.Allowed {
		all = append(all, a.Text.String())
	}
	return all
}

func TestEveryRefusalFitsOneScreen(t *testing.T) {
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), "") }
	for name, f := range everyIncident(t) {
		d := diagnose.Diagnose(f)
		_, err := plan.Build(f, d, plan.Choices{Case: "c", Token: "t"})
		if err == nil {
			continue
		}
		for _, lang := range []string{"en", "zh"} {
			ui := &console.UI{Lang: lang}
			text, rows := refusalScreen(t, ui, err, d, f)
			if rows > 30 {
				t.Errorf("%s: got %d rows, want at most 30:\n%s", name, rows, text)
			}
			for _, reason := range reasonsOf(d) {
				if n := strings.Count(squeeze(text), squeeze(reason)); n > 1 {
					t.Errorf("%s: got %q %d times, want it once:\n%s", name, reason, n, text)
				}
			}
			needed := []string{"--verbose", d.Next, report.Abridge(d.Summary, d, ui.Style())}
			if d.Step.Salvor.IsPlain() {
				needed[1] = "salvor diagnose"
			}
			for _, a := range d.Allowed {
				needed = append(needed, report.Abridge(a.Text, d, ui.Style()))
			}
			for _, phrase := range needed {
				if !strings.Contains(squeeze(text), squeeze(phrase)) {
					t.Errorf("%s: the output lacks %q:\n%s", name, phrase, text)
				}
			}
		}
	}
}

func TestRefusalListsHundredsOfHostsOnlyIfVerbose(t *testing.T) {
	f := stories.Named("all-unreached").World.Facts
	d := diagnose.Diagnose(f)
	var hosts []string
	for i := range 500 {
		hosts = append(hosts, fmt.Sprint("worker-", i))
		d.Unknown = append(d.Unknown, i18n.Stored("unknown.host", hosts[i], "no route to host"))
	}
	d.Summary = i18n.Stored("scenario.hidden", strings.Join(hosts, ", "))
	for _, verbose := range []bool{false, true} {
		text, rows := refusalScreen(t, &console.UI{Lang: "en", Verbose: verbose}, plan.ErrInsufficientFacts, d, f)
		if (rows > 30) != verbose || strings.Contains(text, "worker-499") != verbose {
			t.Errorf("verbose %t: got %d rows, want all hosts if verbose, and otherwise at most 30:\n%s", verbose, rows, text)
		}
	}
}
