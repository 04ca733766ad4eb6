package notify

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestPagerDutyIncidentsOpenAndClose(t *testing.T) {
	var open sync.Map
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e struct {
			Key     string `json:"routing_key"`
			Action  string `json:"event_action"`
			ID      string `json:"dedup_key"`
			Payload struct{ Summary, Source, Severity string }
		}
		err := json.NewDecoder(r.Body).Decode(&e)
		switch p := e.Payload; {
		case err != nil, e.Key != "KEY", len(e.ID) > 255, len(p.Summary) > 1024, p.Source == "", p.Severity == "":
			http.Error(w, "invalid event", http.StatusBadRequest)
		case e.Action == "trigger":
			open.Store(e.ID, true)
		case e.Action == "resolve":
			open.Delete(e.ID)
		}
	}))
	defer s.Close()
	long := strings.Repeat("long", 500)
	for _, file := range []string{webhookFile(t, s.URL+"?routing_key=KEY"), webhookFile(t, s.URL, "KEY")} {
		for _, step := range []struct {
			event Event
			want  int
		}{
			{Event{Event: "test"}, 0},
			{Event{Event: "healed"}, 0},
			{Event{Event: "finding", Subject: long, Text: long, Agent: "a"}, 1},
			{Event{Event: "finding", Subject: long, Agent: "b"}, 1},
			{Event{Event: "finding-recovery", Subject: long, Cluster: "other"}, 1},
			{Event{Event: "power"}, 2},
			{Power(StageStopping), 3},
			{Event{Event: "power-recovery"}, 1},
			{Event{Event: "finding-recovery", Subject: long}, 0},
		} {
			err, got := Webhook(file, cluster.PagerDuty)(t.Context(), step.event), 0
			for range open.Range {
				got++
			}
			if err != nil || got != step.want {
				t.Errorf("after %s: got %d incidents and error %v, want %d", step.event.Event, got, err, step.want)
			}
		}
	}
}
