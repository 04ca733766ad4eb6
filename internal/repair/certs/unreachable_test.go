package certs

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
)

// An unreachable worker gets a certificate for its own name, from the other kubelets' CA.
func TestForUnseen(t *testing.T) {
	now := time.Now()
	m := newTestHost(t, now.Add(-400*day), now.Add(-day))
	l := m.list()
	tasks := ForUnseen([]HostReport{{Host: "w-1", Why: "no route"}, {Host: "cp-1", List: &l}}, map[string]string{"w-2": "node-2", "w-1": "node-1"})
	if len(tasks) != 2 || tasks[0].Host != "w-1" || tasks[0].From != "cp-1" || !tasks[0].Unreachable || len(tasks[0].Files) != 1 {
		t.Fatalf("got %+v", tasks)
	}
	r := tasks[1].Files[0]
	for _, path := range []*string{&r.Path, &r.Signer, &r.SignerKey} {
		*path = filepath.Join(m.root, *path)
	}
	p, err := r.Issue(now)
	if err != nil {
		t.Fatal(err)
	}
	got, err := pki.ParsePEM(p.Cert)
	if err != nil {
		t.Fatal(err)
	}
	c := got[0]
	if c.Subject.CommonName != "system:node:node-2" || !slices.Equal(c.Subject.Organization, []string{"system:nodes"}) || c.NotAfter.Before(now.Add(300*day)) {
		t.Errorf("got a certificate for %s until %s, want node-2's for a year", c.Subject, c.NotAfter)
	}
	if err := c.CheckSignatureFrom(m.signer("srv/pki/ca").Certificate); err != nil {
		t.Error(err)
	}
	if none := ForUnseen([]HostReport{{Host: "cp-1"}}, map[string]string{"w-1": "node-1"}); none != nil {
		t.Errorf("without a signing host: got %+v, want no tasks", none)
	}
}
