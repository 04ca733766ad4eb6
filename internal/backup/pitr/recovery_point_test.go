package pitr

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	now := time.Date(2026, 1, 2, 15, 0, 0, 0, time.UTC)
	for text, want := range map[string]RecoveryPoint{
		"newest@end":                           {},
		"b1@42":                                {Backup: "b1", Revision: 42},
		"newest@yesterday 14:00":               {At: now.Add(-25 * time.Hour)},
		"newest@10m":                           {At: now.Add(-10 * time.Minute)},
		"newest@delete/Namespace/prod":         {Deleted: "/registry/namespaces/prod"},
		"newest@delete/nodes/w1":               {Deleted: "/registry/minions/w1"},
		"newest@delete/ingresses/a/b":          {Deleted: "/registry/ingress/a/b"},
		"newest@delete/deployments.apps/a/b":   {Deleted: "/registry/deployments/a/b"},
		"newest@delete/things.example.com/a/b": {Deleted: "/registry/example.com/things/a/b"},

		"newest@delete/customresourcedefinitions/things.example.com": {Deleted: "/registry/apiextensions.k8s.io/customresourcedefinitions/things.example.com"},
	} {
		if got, err := Parse(text, now); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "0", "-5", "noon", "delete/namespaces/", "delete/things/a", "delete/nodes/a/b"} {
		if got, err := Parse("newest@"+text, now); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}
