package undelete

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/repair/deletions"
)

func TestDeletionOfANamespaceHasItsRequest(t *testing.T) {
	r := Recent{Deleted: make([]Deleted, 1)}
	d := &r.Deleted[0]
	d.Resource, d.Name = "namespaces", "shop"
	if r.attribute([]deletions.Request{{Resource: "namespaces", Namespace: "shop", Name: "shop"}}); d.By == nil {
		t.Error("the request was not found")
	}
}

func TestDeletionHasItsLastRequest(t *testing.T) {
	requests := []deletions.Request{
		{Name: "named", At: time.Unix(30, 0)},
		{At: time.Unix(20, 0)},
		{Name: "collected", At: time.Unix(10, 0)},
		{Name: "collected", At: time.Unix(90, 0)},
		{Namespace: "other", At: time.Unix(40, 0)},
	}
	for i, name := range []string{"named", "collected"} {
		r := Recent{Deleted: make([]Deleted, 1)}
		d := &r.Deleted[0]
		d.Name, d.When.Before = name, time.Unix(50, 0)
		if r.attribute(requests); d.By != &requests[i] {
			t.Errorf("%s: got %+v, want %+v", name, d.By, requests[i])
		}
	}
}
