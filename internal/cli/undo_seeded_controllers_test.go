package cli

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/sample"
)

// TestIntegrationUndoSeededWithControllers undoes random changes to which Kubernetes' controllers react. No PVC or volume
// may disappear without an accepted loss that names it, and nothing may change outside the rows that were chosen.
func TestIntegrationUndoSeededWithControllers(t *testing.T) {
	for seed := range sample.Size(1, 10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newAPIFixture(t)
			s.runPods(",persistentvolume-binder,horizontalpodautoscaling,pvc-protection,pv-protection")
			c := &busyCluster{apiFixture: s, get: s.server.Reader(t), helm: helmProgram(t), random: rand.New(rand.NewPCG(uint64(seed), 1)), teams: [2]string{"shop", "billing"}}
			c.writeChart()
			for _, team := range c.teams {
				c.found(team)
			}
			c.applyToBothTeams()
			c.settle()
			lost := 0
			for range sample.Size(1, 3) {
				for _, i := range c.random.Perm(len(c.steps())) {
					if lost += c.round(c.steps()[i]); t.Failed() {
						t.Fatal(strings.Join(c.story, "\n"))
					}
				}
			}
			if t.Log(strings.Join(c.story, "\n")); lost == 0 {
				t.Error("no undo has deleted a volume, so the judge had nothing to see")
			}
		})
	}
}

// round lets a team take a step, undoes some of it, and may roll that back. It returns the number of lost PVCs and volumes.
func (c *busyCluster) round(step func(team string)) int {
	team := c.teams[c.random.IntN(2)]
	since := nextSecond()
	earlier := c.rowsOf(team)
	c.applyToBothTeams()
	step(team)
	rows := slices.DeleteFunc(c.rowsOf(team), func(r shownRow) bool {
		return slices.ContainsFunc(earlier, func(old shownRow) bool { return old.ID == r.ID })
	})
	c.checkRows(rows)
	selection, chosen := c.choose(team, since, rows)
	line := "undo " + selection + " --conflict " + []string{"skip", "replace"}[c.random.IntN(2)] + []string{"", " --allow-delete"}[c.random.IntN(2)]

	before, allowed := c.settle(), permission{rows: chosen}
	code, out := c.attempt(line + " --yes")
	if code == exit.Stopped && strings.Contains(out, "--accept-loss unknown") {
		c.wantOnly(permission{}, before, out)
		allowed.loss = strings.Join(regexp.MustCompile(`This DELETES .*`).FindAllString(out, -1), "\n")
		c.story = append(c.story, allowed.loss)
		code, out = c.attempt(line + " --accept-loss unknown")
	}
	if isPartial := code == exit.Findings && strings.Contains(out, "SKIPPED"); code != exit.OK && !isPartial {
		c.Errorf("got exit code %d:\n%s", code, out)
	}
	after := c.wantOnly(allowed, before, out)
	if dir := regexp.MustCompile(regexp.QuoteMeta(c.at("cases")) + `/[\w.-]+`).FindString(out); dir != "" && c.random.IntN(2) == 0 {
		if code, out = c.attempt("case rollback --yes " + dir); code != exit.OK {
			c.Errorf("got exit code %d:\n%s", code, out)
		}
		c.wantOnly(permission{rows: chosen, beforeUndo: before}, after, out)
	}
	return volumesGone(before, after)
}

func (c *busyCluster) rows(flags string) []shownRow {
	var l struct{ Objects []shownRow }
	c.decodeOutput(exit.OK, "cluster changes "+flags, &l)
	return l.Objects
}

func (c *busyCluster) rowsOf(team string) []shownRow {
	return append(c.rows("-n "+team), c.rows("pv")...)
}

// checkRows checks that the autoscalers' work is not listed, and that a Helm upgrade is one named group.
func (c *busyCluster) checkRows(rows []shownRow) {
	helmGroups := map[string]bool{}
	for _, r := range rows {
		isAutoscaled := r.Object.Name == "web" || r.Object.Name == "cache"
		if isAutoscaled && (permission{rows: []shownRow{r}}).shows(r.name(), "spec.replicas") {
			c.Errorf("an autoscaler's change is listed: %+v", r)
		}
		if strings.HasPrefix(r.Object.Name, "site") {
			if helmGroups[r.Group] = true; len(helmGroups) > 1 || !strings.Contains(r.GroupName, "/site, revision") {
				c.Errorf("%s is not in the group of its upgrade: %+v", r.name(), rows)
			}
		}
	}
}

// choose selects rows as a person would: by a namespace and a time, or by the IDs of changes and groups.
func (c *busyCluster) choose(team, since string, rows []shownRow) (selection string, chosen []shownRow) {
	if c.random.IntN(4) == 0 {
		selection = "-n " + team + " --since " + since
		return selection, c.rows(selection)
	}
	var ids []string
	for _, r := range rows {
		if n := c.random.IntN(4); n == 0 && r.Group != "" {
			ids = append(ids, r.Group)
		} else if n < 3 || len(ids) == 0 {
			ids = append(ids, r.ID)
		}
	}
	// A group can also have rows of the round before.
	return strings.Join(ids, " "), slices.DeleteFunc(c.rowsOf(team), func(r shownRow) bool { return !slices.Contains(ids, r.ID) && !slices.Contains(ids, r.Group) })
}

// attempt runs Salvor, whatever its exit code. Volumes are provisioned only afterwards.
func (c *busyCluster) attempt(line string) (int, string) {
	out := new(child.Output)
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: out, Err: out}, Version: "dev"}
	code := execute(c.Context(), sess, append(strings.Fields(line), "-c", c.at("salvor.yaml"), "--cases", c.at("cases")))
	c.story = append(c.story, fmt.Sprintf("salvor %s: exit code %d", line, code))
	return code, out.String()
}

// wantOnly judges what has happened since before, once the controllers are done. It returns the cluster.
func (c *busyCluster) wantOnly(allowed permission, before seenCluster, out string) seenCluster {
	after := c.settle()
	if faults := allowed.judge(before, after); len(faults) > 0 {
		c.Errorf("%s\nThe rows: %+v\n%s", strings.Join(faults, "\n"), allowed.rows, out)
	}
	return after
}
