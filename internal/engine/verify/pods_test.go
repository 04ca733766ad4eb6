package verify

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/apiprobe"
)

// Pods that were ready must be ready again. Pods that were already broken are listed but pass, and
// a failed query is unknown.
func TestPodsCheck(t *testing.T) {
	many := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
	for name, c := range map[string]struct {
		pods apiprobe.Pods
		want casefile.CheckResult
		says string
	}{
		"all are ready":           {apiprobe.Pods{Ready: 5}, hasPassed, "again: 5."},
		"broken before":           {apiprobe.Pods{Ready: 5, Before: []string{"web/x"}}, hasPassed, "web/x"},
		"held up":                 {apiprobe.Pods{HeldUp: []string{"web/x on n1"}}, casefile.Failed, "systemctl restart kubelet"},
		"do not come back":        {apiprobe.Pods{Ready: 5, Missing: []string{"web/x on n1 (E)"}}, casefile.Failed, "web/x on n1 (E)"},
		"more than one can read":  {apiprobe.Pods{Missing: many}, casefile.Failed, "h, … (+2)"},
		"as many as one can read": {apiprobe.Pods{Missing: many[:8]}, casefile.Failed, "g, h."},
	} {
		got := podsCheck([]apiResult{{Answer: apiprobe.Answer{Pods: cluster.Is(c.pods)}}})
		if strings.Contains(got.Text.String(), "already not ready before the recovery") != (len(c.pods.Before) > 0) {
			t.Errorf("%s: %s", name, got.Text)
		}
		if got.Name != "pods" || got.Result != c.want || !strings.Contains(got.Text.String(), c.says) {
			t.Errorf("%s: %+v, want %s with %q", name, got, c.want, c.says)
		}
	}
	for why, all := range map[string][]apiResult{
		"no route":      {{err: errors.New("no route")}},
		"forbidden":     {{Answer: apiprobe.Answer{Pods: cluster.Unknown[apiprobe.Pods]("forbidden")}}},
		"no API server": nil,
	} {
		if got := podsCheck(all); got.Result != casefile.NotKnown || !strings.Contains(got.Text.String(), why) {
			t.Errorf("%s: %+v", why, got)
		}
	}
}

func TestStaticPodCountsOnceItPassesItsProbes(t *testing.T) {
	const id, other = "kube-system/kube-scheduler-cp-2", "kube-system/etcd-cp-2"
	for probed, want := range map[string]casefile.CheckResult{id: hasPassed, other: casefile.Failed} {
		pods := apiprobe.Pods{Ready: 5, Unprobed: map[string]string{id: id + " on cp-2"}}
		got := podsCheck([]apiResult{{Answer: apiprobe.Answer{Pods: cluster.Is(pods)}}, {Answer: apiprobe.Answer{Probed: []string{probed}}}})
		says := map[casefile.CheckResult]string{hasPassed: "again: 6.", casefile.Failed: id + " on cp-2"}[want]
		if got.Result != want || !strings.Contains(got.Text.String(), says) {
			t.Errorf("%s passes its probes: got %+v, want %s with %q", probed, got, want, says)
		}
	}
}
