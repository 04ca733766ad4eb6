package plan_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

func serversAndAgent() *stories.World {
	w := stories.Serving().AsServers()
	cfg := &w.Facts.Config
	cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: "agent"})
	cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, cluster.Node{Host: "agent", Distribution: cluster.K3s})
	w.Facts.Hosts = append(w.Facts.Hosts, cluster.HostFacts{Name: "agent", Reached: w.Facts.Hosts[0].Reached})
	return w
}

// planReissue plans a renewal on the hosts in due. The members on the hosts in expired present expired certificates.
func planReissue(w *stories.World, due, expired string) (plan.Plan, error) {
	var reports []certs.HostReport
	var tasks []certs.Task
	for _, h := range w.Facts.Config.Hosts {
		c := cluster.Certificate{Source: "/cache.json", SHA256: "old", NotAfter: w.Facts.At.Add(time.Hour)}
		if strings.Contains(expired, h.Name) {
			c.NotAfter = w.Facts.At.Add(-time.Hour)
		}
		reports = append(reports, certs.HostReport{Host: h.Name, List: &certs.List{At: w.Facts.At, Ports: []certs.Port{{Program: "etcd", Certificate: c}}}})
		if strings.Contains(due, h.Name) {
			tasks = append(tasks, certs.Task{Host: h.Name, Reissue: []certs.Certificate{{Certificate: c, Reissue: certs.FromSecret}}})
		}
	}
	return plan.ReissueCertificates(w.Facts, diagnose.Diagnose(w.Facts), reports, tasks, "case-1")
}

// checkChain checks that each step waits for the one before it. A step that begins with "!" must be absent.
func checkChain(t *testing.T, p plan.Plan, chain string) {
	t.Helper()
	var previous plan.StepID
	for word := range strings.FieldsSeq(chain) {
		id, absent := strings.CutPrefix(word, "!")
		if _, found := p.Step(plan.StepID(id)); found == absent || found && previous != "" && !comesAfter(p, plan.StepID(id), previous) {
			t.Errorf("want %s after %q; the plan has that step: %t", word, previous, found)
		}
		previous = plan.StepID(id)
	}
}

func TestReissueOrder(t *testing.T) {
	const all = "hm1 hm2 hm3 agent"
	for name, c := range map[string]struct {
		world               *stories.World
		due, expired, chain string
		outage, together    bool
	}{
		"none expired": {serversAndAgent(), all, "", "stop-member@m1 set-certificates-aside@m1 start-member@m1 await-quorum@m1 renew-serving-secret@hm1 await-api@hm1 " +
			"await-certificates@hm1 stop-member@m2 await-certificates@hm3 restart-kubelet@agent await-certificates@agent await-nodes@hm1 !restart-kubelet@hm1", false, false},
		"the expired one first": {serversAndAgent(), all, "hm3", "await-certificates@hm3 stop-member@m1", false, false},
		"all expired":           {serversAndAgent(), all, all, "stop-member@m3 start-member@m1 start-member@m3 await-quorum@m1 restart-kubelet@agent", true, true},
		"one waits for two":     {serversAndAgent().NoQuorum("m1", "m2", "m3"), "hm2", "hm2", "start-member@m2 await-quorum@m2 !stop-member@m1", true, true},
		"one lost":              {serversAndAgent().Gone("m1"), all, "", "await-api@hm2 stop-member@m3 await-nodes@hm2 !stop-member@m1", true, false},
		"two lost":              {serversAndAgent().NoQuorum("m2").Gone("m1", "m3"), all, all, "start-member@m2 !await-quorum@m2 !restart-kubelet@agent", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := planReissue(c.world, c.due, c.expired)
			if err != nil {
				t.Fatal(err)
			}
			checkChain(t, p, c.chain)
			start, _ := p.Step("start-member@m2")
			if outage := strings.Contains(fmt.Sprint(p.Warnings), "API is unavailable"); outage != c.outage || start.Optional != c.together {
				t.Errorf("got the warnings %q; the run continues after a failed start: %t", p.Warnings, start.Optional)
			}
		})
	}
}

func TestReissueLeavesAServerThatMightNotStart(t *testing.T) {
	for name, change := range map[string]func(*stories.World){
		"no data":         func(w *stories.World) { w.Gone("m1") },
		"another cluster": func(w *stories.World) { w.RestartedEmpty("m1") },
		"newer file":      func(w *stories.World) { w.Obstructed("m1", cluster.ObstacleNewerFile) },
		"tombstone":       func(w *stories.World) { w.Obstructed("m1", cluster.ObstacleTombstone) },
		"reset setting":   func(w *stories.World) { w.Member("m1").Start.Value.Forced = []string{"config.yaml"} },
		"other token":     func(w *stories.World) { w.Server("m1").Tokens[0].ID = "other" },
		"unread settings": func(w *stories.World) { w.Member("m1").Start.OK = false },
	} {
		w := serversAndAgent()
		change(w)
		if _, err := planReissue(w, "hm1", ""); !errors.Is(err, plan.ErrRefused) {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}
}

func TestReissueVerifiesAndRollsBack(t *testing.T) {
	w := serversAndAgent().Obstructed("m1", cluster.ObstacleStaleCertificate)
	p, err := planReissue(w, "hm1", "")
	if err != nil {
		t.Fatal(err)
	}
	secret, _ := p.Step("renew-serving-secret@hm1")
	await, _ := p.Step("await-certificates@hm1")
	if secret.Action.(action.RenewServingSecret).Due != "old" || !slices.Equal(await.Action.(action.AwaitCertificates).Replaced, []string{"old"}) {
		t.Errorf("got %+v and %+v, want both to name the old certificate", secret.Action, await.Action)
	}
	checkChain(t, undone(t, p, w), "put-certificates-back@m1 start-member@m1")
	checkChain(t, kubePlan(t, w.ServerDown("m1")), "start-member@m1 renew-serving-secret@hm2 await-api@hm2")
}
