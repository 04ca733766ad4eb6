// Package appcheck asks applications in their own pods whether they are well. It leaves
// nothing in them, and no password leaves a pod or stands on a command line.
package appcheck

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

//go:embed postgresql.sh
var postgresql string

//go:embed mysql.sh
var mysql string

// Result is how one application is.
type Result struct {
	Name     string `json:"name"`
	Priority int    `json:"priority,omitempty"`
	Owner    string `json:"owner,omitempty"`
	// Well is true when it has pods, and all have passed.
	Well bool `json:"well"`
	// Said is what each pod answered, or what stood in the way.
	Said []string `json:"said"`
}

// Text says it in one sentence.
func (r Result) Text() i18n.Text {
	priority := "–"
	if r.Priority > 0 {
		priority = strconv.Itoa(r.Priority)
	}
	return i18n.New("verify.application", r.Name, priority, cmp.Or(r.Owner, "–"), strings.Join(r.Said, "; "))
}

// Check asks every pod of an application.
func Check(ctx context.Context, c *kube.Client, a cluster.Application) Result {
	r := Result{Name: a.Name, Priority: a.Priority, Owner: a.Owner}
	at := edit.Ref{Resource: "pods", Namespace: a.Namespace}
	listing, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	pods, err := c.List(listing, at.Collection()+"?"+url.Values{"labelSelector": {a.Selector}, "fieldSelector": {"status.phase!=Succeeded,status.phase!=Failed"}}.Encode())
	pods = slices.DeleteFunc(pods, func(p edit.Object) bool { return edit.Get(p, "metadata", "deletionTimestamp") != nil })
	if len(pods) == 0 {
		r.Said = []string{cmp.Or(err, i18n.Errorf("namespace %s has no pod with %s", a.Namespace, a.Selector)).Error()}
		return r
	}
	r.Well = true
	for _, pod := range pods {
		at.Name = edit.Text(pod, "metadata", "name")
		said, err := ask(ctx, c, a, at.Path(), pod)
		if err == nil && !strings.Contains(said, a.Want) {
			err = i18n.Errorf("%q is not in its answer", a.Want)
		}
		if said = tail(said); err != nil && (said == "" || !errors.As(err, new(kube.ExitError))) {
			said = strings.TrimSuffix(tail(err.Error())+": "+said, ": ")
		}
		r.Well, r.Said = r.Well && err == nil, append(r.Said, at.Name+": "+cmp.Or(said, "ok"))
	}
	return r
}

func ask(ctx context.Context, c *kube.Client, a cluster.Application, path string, pod edit.Object) (string, error) {
	if phase := edit.Text(pod, "status", "phase"); phase != "Running" {
		return "", i18n.Errorf("it is %s", cmp.Or(edit.Text(pod, "status", "conditions", "type=PodScheduled", "reason"), phase))
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(a.Timeout), 5*time.Minute))
	defer cancel()
	if a.Kind == cluster.AppHTTP {
		return c.Page(ctx, fmt.Sprintf("%s:%d/proxy/%s", path, a.Port, strings.TrimPrefix(a.Path, "/")))
	}
	name := cmp.Or(a.Container, edit.Text(pod, "metadata", "annotations", "kubectl.kubernetes.io/default-container"))
	if all := edit.List(pod, "spec", "containers"); name == "" && len(all) > 0 {
		name = edit.Text(all[0], "name")
	}
	return c.Exec(ctx, path, name, command(a))
}

func command(a cluster.Application) []string {
	switch a.Kind {
	case cluster.AppPostgreSQL:
		return []string{"sh", "-c", postgresql}
	case cluster.AppMySQL, cluster.AppMariaDB:
		return []string{"sh", "-c", mysql}
	}
	return a.Command
}

// tail is the end of an answer, on one line.
func tail(said string) string {
	r := []rune(strings.Join(strings.Fields(said), " "))
	if len(r) > 300 {
		return "…" + string(r[len(r)-300:])
	}
	return string(r)
}
