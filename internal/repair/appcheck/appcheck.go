// Package appcheck runs health checks for applications inside their own pods. A check leaves nothing
// behind, and passwords never leave the pod or appear on a command line.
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
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

//go:embed postgresql.sh
var postgresql string

//go:embed mysql.sh
var mysql string

// Result is the result of checking one application.
type Result struct {
	Name     string `json:"name"`
	Priority int    `json:"priority,omitempty"`
	Owner    string `json:"owner,omitempty"`
	// Well is true if the application has pods and all of them passed.
	Well bool `json:"well"`
	// Said is each pod's output, or the error that prevented the check.
	Said []string `json:"said"`
	// SaidText is Said as a translatable message.
	SaidText i18n.Text `json:"saidText,omitzero"`
}

// Text returns a one-line summary.
func (r Result) Text() i18n.Text {
	priority := "–"
	if r.Priority > 0 {
		priority = strconv.Itoa(r.Priority)
	}
	said := i18n.Recorded(strings.Join(r.Said, "; "), r.SaidText)
	return i18n.New("verify.application", "%s (priority %s, owner %s): %s", r.Name, priority, cmp.Or(r.Owner, "–"), said)
}

// Check runs the application's check in each of its pods.
func Check(ctx context.Context, c *client.Client, a cluster.Application) Result {
	r := Result{Name: a.Name, Priority: a.Priority, Owner: a.Owner}
	podRef := edit.Ref{Resource: "pods", Namespace: a.Namespace}
	listCtx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	pods, err := c.List(listCtx, podRef.Collection()+"?"+url.Values{"labelSelector": {a.Selector}, "fieldSelector": {"status.phase!=Succeeded,status.phase!=Failed"}}.Encode())
	pods = slices.DeleteFunc(pods, func(p edit.Object) bool { return edit.Get(p, "metadata", "deletionTimestamp") != nil })
	if len(pods) == 0 {
		r.SaidText = i18n.ErrorText(cmp.Or(err, i18n.Errorf("no pod in namespace %s matches %s", a.Namespace, a.Selector)))
		r.Said = []string{r.SaidText.String()}
		return r
	}
	r.Well = true
	var lines []i18n.Text
	for _, pod := range pods {
		podRef.Name = edit.Text(pod, "metadata", "name")
		output, err := checkPod(ctx, c, a, podRef.Path(), pod)
		if err == nil && !strings.Contains(output, a.Want) {
			err = i18n.Errorf("output does not contain %q", a.Want)
		}
		line := i18n.Textf("%s: %s", podRef.Name, describe(output, err))
		r.Well, r.Said, lines = r.Well && err == nil, append(r.Said, line.String()), append(lines, line)
	}
	r.SaidText = i18n.Join(lines, "; ")
	return r
}

// describe summarizes one pod's check. If a command failed and printed something, its output
// replaces the error, which would only give the exit code.
func describe(output string, err error) i18n.Text {
	output = outputTail(output)
	if err == nil || output != "" && errors.As(err, new(client.ExitError)) {
		return i18n.Verbatim(cmp.Or(output, "ok"))
	}
	cause := i18n.ErrorText(err)
	if short := outputTail(err.Error()); short != cause.String() {
		cause = i18n.Verbatim(short)
	}
	if output == "" {
		return cause
	}
	return i18n.Textf("%s: %s", cause, output)
}
func checkPod(ctx context.Context, c *client.Client, a cluster.Application, path string, pod edit.Object) (string, error) {
	if phase := edit.Text(pod, "status", "phase"); phase != "Running" {
		return "", i18n.Errorf("pod is %s", cmp.Or(edit.Text(pod, "status", "conditions", "type=PodScheduled", "reason"), phase))
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(a.Timeout), 5*time.Minute))
	defer cancel()
	if a.Kind == cluster.AppHTTP {
		return c.GetText(ctx, fmt.Sprintf("%s:%d/proxy/%s", path, a.Port, strings.TrimPrefix(a.Path, "/")))
	}
	name := cmp.Or(a.Container, edit.Text(pod, "metadata", "annotations", "kubectl.kubernetes.io/default-container"))
	if all := edit.List(pod, "spec", "containers"); name == "" && len(all) > 0 {
		name = edit.Text(all[0], "name")
	}
	return c.Exec(ctx, path, name, checkCommand(a))
}

func checkCommand(a cluster.Application) []string {
	switch a.Kind {
	case cluster.AppPostgreSQL:
		return []string{"sh", "-c", postgresql}
	case cluster.AppMySQL, cluster.AppMariaDB:
		return []string{"sh", "-c", mysql}
	}
	return a.Command
}

// outputTail returns the end of a command's output as a single line.
func outputTail(output string) string {
	r := []rune(strings.Join(strings.Fields(output), " "))
	if len(r) > 300 {
		return "…" + string(r[len(r)-300:])
	}
	return string(r)
}
