package notify

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

type receivedAlert struct {
	Status              any // a string in a notification, and an object in the API
	Labels, Annotations map[string]string
	EndsAt              time.Time
}

func getJSON(url string, into any) error {
	res, err := http.Get(url)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	return json.NewDecoder(res.Body).Decode(into)
}

// startAlertmanagers starts a cluster of two replicas, and returns their URLs for alerts.
func startAlertmanagers(t *testing.T, receiver string) (urls []string, stop []func()) {
	program, port := integration.Installed(t, "prometheus-alertmanager"), ports.Several(t, 2)
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", port[i]) }
	config := webhookFile(t, "route: {receiver: r, group_by: [about], group_wait: 0s, group_interval: 1s}",
		fmt.Sprintf("receivers: [{name: r, webhook_configs: [{url: %q}]}]", receiver))
	var status struct {
		Cluster struct{ Peers []struct{ Address string } }
	}
	for i := range 2 {
		// Gossip needs a UDP port, which a reservation would occupy, so the replica chooses its own.
		cmd := exec.Command(program, "--config.file="+config, "--storage.path="+t.TempDir(), "--web.listen-address="+address(i),
			"--cluster.listen-address=127.0.0.1:0", "--cluster.peer-timeout=1s", "--cluster.settle-timeout=1s")
		cmd.Stderr = t.Output()
		for _, p := range status.Cluster.Peers {
			cmd.Args = append(cmd.Args, "--cluster.peer="+p.Address)
		}
		if err := child.Start(t, cmd); err != nil {
			t.Fatal(err)
		}
		urls, stop = append(urls, "http://"+address(i)+"/api/v2/alerts"), append(stop, func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		t.Cleanup(stop[i])
		wait.For(t, "the replica to join", func() bool {
			return getJSON("http://"+address(i)+"/api/v2/status", &status) == nil && len(status.Cluster.Peers) == i+1
		})
	}
	return urls, stop
}

func TestIntegrationAlertmanagerReplicas(t *testing.T) {
	t.Parallel()
	var received sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var group struct{ Alerts []receivedAlert }
		_ = json.NewDecoder(r.Body).Decode(&group) // a replica may be killed while it sends
		for _, a := range group.Alerts {
			received.Store(fmt.Sprint(a.Status)+" "+a.Labels["severity"]+" "+a.Annotations["summary"], true)
		}
	}))
	defer receiver.Close()
	urls, stop := startAlertmanagers(t, receiver.URL)
	n := Notifier{cluster: "prod", Post: Webhook(webhookFile(t, urls...), cluster.Alertmanager)}
	arrives := func(e Event, text i18n.Text, as string) {
		t.Helper()
		if err := n.deliver(t.Context(), e, text); err != nil {
			t.Fatal(err)
		}
		want := as + " " + text.String()
		wait.For(t, want, func() bool { _, ok := received.Load(want); return ok })
	}
	firingOnBoth := func(want int) (alerts []receivedAlert) {
		t.Helper()
		for _, url := range urls {
			if err := getJSON(url, &alerts); err != nil || len(alerts) != want {
				t.Fatalf("%s has %v (%v), want %d alerts", url, alerts, err, want)
			}
		}
		return alerts
	}

	arrives(Event{Event: "power"}, i18n.Stored("ups.battery", "5m"), "firing warning")
	arrives(Power(StageStopping), i18n.Stored("ups.stopping"), "firing critical")
	arrives(Power(StageGivenUp), i18n.Stored("ups.given-up"), "firing critical")
	firingOnBoth(3)
	arrives(Event{Event: "power-recovery"}, i18n.Stored("ups.back"), "resolved critical")
	firingOnBoth(0)

	arrives(Event{Event: "finding", RepeatEvery: time.Minute}, i18n.Verbatim("disk full"), "firing warning")
	if left := time.Until(firingOnBoth(1)[0].EndsAt); left > 15*time.Minute {
		t.Errorf("a repeated alert expires in %s, want at most 15m", left)
	}

	stop[0]()
	arrives(Critical("heal", ""), i18n.Verbatim("needs an operator"), "firing critical")
	if err := n.Test(t.Context()); !strings.Contains(fmt.Sprint(err), "replica 1") {
		t.Errorf("test event: got %v, want an error about replica 1", err)
	}
	stop[1]()
	if err := n.Post(t.Context(), Critical("heal", "")); err == nil {
		t.Error("got no error, want one because no replica runs")
	}
}
