package apiwrite

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
)

// Integers above 2^53 stay exact when an object is replaced, and when that is rolled back.
func TestIntegrationLargeIntegers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &cluster{t, apiserver.Start(t).Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	job := ref("batch", "v1", "jobs", "Job", "default", "j")
	body := func(seconds int64) fields {
		pod := fields{"restartPolicy": "Never", "containers": []any{fields{"name": "c", "image": "i"}}}
		labels := fields{"a": "b"}
		return fields{"apiVersion": "batch/v1", "kind": "Job", "metadata": fields{"name": "j"}, "spec": fields{
			"activeDeadlineSeconds": seconds, "manualSelector": true, "selector": fields{"matchLabels": labels},
			"template": fields{"metadata": fields{"labels": labels}, "spec": pod}}}
	}
	expect := func(seconds string) {
		t.Helper()
		b, err := c.Raw(t.Context(), job.Path(), "application/json")
		c.must(err)
		if !strings.Contains(string(b), `"activeDeadlineSeconds":`+seconds) {
			t.Errorf("want %s in %s", seconds, b)
		}
	}
	created, _, err := c.Create(t.Context(), job.Collection(), body(2234567890123456789), client.WriteOptions{Manager: "people"})
	c.must(err)
	if got := created["spec"].(fields)["activeDeadlineSeconds"]; got != int64(2234567890123456789) {
		t.Errorf("the response was decoded as %T %[1]v", got)
	}
	c.add(worklist.Replaced, job, body(1234567890123456789))
	_, err = Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	expect("1234567890123456789")
	_, err = Undo(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	expect("2234567890123456789")
}
