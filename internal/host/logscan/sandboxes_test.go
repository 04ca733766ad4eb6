package logscan

import (
	"strings"
	"testing"
	"time"
)

func TestSandboxFailureIsReducedToItsCause(t *testing.T) {
	line := `2027-01-05T17:56:50+0000 cp-1 kubelet[63]: E0105 17:56:50.1 63 kuberuntime_sandbox.go:71] "Failed to create sandbox for pod" ` +
		`err="rpc error: code = Unknown desc = failed to setup network for sandbox \"` + strings.Repeat("ab", 32) + `\": plugin type=\"bridge\" failed (add): ` +
		`failed to allocate for range 0: no IP addresses available in range set: 10.244.1.1-10.244.1.254" pod="shop/web-1"` + "\n"
	all := SandboxFailures([]byte("another line\n"+line), "cp-1")
	if len(all) != 1 || all[0].Pod != "shop/web-1" || all[0].Last.IsZero() {
		t.Fatalf("got %+v, want the failure of shop/web-1", all)
	}
	cause := SandboxCause(all[0].Error)
	first, last := ExhaustedRange(cause)
	if !strings.HasPrefix(cause, `failed to setup network for sandbox: plugin type="bridge"`) || !IsPodNetworkFailure(cause) || FailedPlugin(cause) != "bridge" ||
		first.String() != "10.244.1.1" || last.String() != "10.244.1.254" {
		t.Errorf("got %q with the range %s-%s", cause, first, last)
	}
}

func TestLastPodError(t *testing.T) {
	const at = "2027-01-05T18:00:00.5Z "
	now := time.Date(2027, 1, 5, 18, 0, 30, 0, time.UTC)
	for _, c := range []struct {
		log    string
		exited bool
		now    time.Time
		want   string
	}{
		{at + "Corefile:13 - Unknown directive 'proxy'\n", true, now, "Corefile:13 - Unknown directive 'proxy'"},
		{at + "Corefile:13 - Unknown directive 'proxy'\n" + at + "maxprocs: Leaving GOMAXPROCS=2\n", true, now, "Corefile:13 - Unknown directive 'proxy'"},
		{"unable to retrieve container logs for containerd://fdd57be8", true, now, ""},
		{at + "CoreDNS-1.12.0\n", false, now, ""},
		{at + "[ERROR] plugin/errors: 2 1.2. HINFO: read udp: i/o timeout\n", false, now, ""},
		{at + "E0105 18:00:00.5 1 reflector.go:158] no route to host\n" + at + "I0105 18:00:00.6 1 proxier.go:1] syncing\n", false, now, "no route to host"},
		{at + "E0105 18:00:00.5 1 reflector.go:158] no route to host\n", false, now.Add(time.Hour), ""},
	} {
		if got := LastPodError(c.log, c.exited, c.now); got != c.want {
			t.Errorf("%q: got %q, want %q", c.log, got, c.want)
		}
	}
}

func TestErrorBeforeALostLeaseIsFatal(t *testing.T) {
	const end = `2027-01-05T18:14:33.162676682Z stderr F E0105 18:14:33.158346 1 controllermanager.go:413] "leaderelection lost/stopped"`
	for before, want := range map[string]string{
		`2027-01-05T18:14:33.162673537Z stderr F E0105 18:14:33.158200 1 controllermanager.go:278] "Error building controllers" err="cidr is out the range"`: "Error building controllers: cidr is out the range",
		`2027-01-05T18:14:33.162673537Z stderr F E0105 18:14:33.158200 1 leaderelection.go:452] "Error retrieving lease lock" err="EOF"`:                     "",
		`2027-01-05T18:14:20.162673537Z stderr F E0105 18:14:20.158200 1 replica_set.go:1] "sync failed" err="quota exceeded"`:                               "",
	} {
		if got := LastErrors([]byte(before+"\n"+end+"\n"), time.Now()); got.Fatal != want || got.Ended != (want != "") {
			t.Errorf("%s: got %+v, want the fatal error %q", before, got, want)
		}
	}
}
