package agentdeploy

import (
	"testing"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestFailedState(t *testing.T) {
	state := func(kind, reason string) fields { return fields{kind: fields{"reason": reason}} }
	crash := state("terminated", "Error")
	for _, c := range []struct {
		current, last fields
		want          string
	}{
		{crash, nil, ""},
		{crash, crash, "Error"},
		{state("terminated", "Completed"), crash, ""},
		{state("running", ""), crash, ""},
		{state("waiting", "PodInitializing"), nil, ""},
		{state("waiting", "ImagePullBackOff"), nil, "ImagePullBackOff"},
		{state("waiting", "CrashLoopBackOff"), state("terminated", "OOMKilled"), "OOMKilled"},
	} {
		if got := edit.Text(failedState(fields{"state": c.current, "lastState": c.last}), "reason"); got != c.want {
			t.Errorf("%v after %v: got the reason %q, want %q", c.current, c.last, got, c.want)
		}
	}
}
