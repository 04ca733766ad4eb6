package recreate

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// RestartedAt is the annotation of a pod template with which kubectl restarts a workload.
const RestartedAt = "kubectl.kubernetes.io/restartedAt"

func isOnDelete(workload map[string]any) bool {
	return edit.Text(workload, "spec", "updateStrategy", "type") == "OnDelete"
}

func partitionOf(statefulSet map[string]any) int {
	return intAt(statefulSet, "spec", "updateStrategy", "rollingUpdate", "partition")
}

func isRolloutPaused(deployment map[string]any) bool {
	return edit.Get(deployment, "spec", "paused") == true
}

// KeepsPodsOnRestart reports whether some pods of a workload stay when its template changes. deletesPods is true if
// the pods that KeptPods returns are deleted.
func KeepsPodsOnRestart(workload map[string]any, deletesPods bool) bool {
	return isRolloutPaused(workload) || partitionOf(workload) > 0 || isOnDelete(workload) && !deletesPods
}

func isPodReady(pod map[string]any) bool {
	return edit.Text(pod, "status", "conditions", "type=Ready", "status") == "True" && !Terminating(pod)
}

// KeptPods names the outdated pods that a workload's controller does not replace by itself, and returns those that
// are due to be deleted now. A StatefulSet waits for ever for a pod of a bad template to become ready. Under the
// strategy OnDelete, the ready pods are replaced only if the workload is restarted.
func (a *API) KeptPods(ctx context.Context, r worklist.Ref, restarted bool) (outdated []string, due []Object, err error) {
	if !r.Is("apps/StatefulSet", "apps/DaemonSet") {
		return nil, nil, nil
	}
	workload, found, err := a.Live(ctx, r)
	if !found || intAt(workload, "status", "observedGeneration") < intAt(workload, "metadata", "generation") {
		return nil, nil, err // Unready reports both
	}
	pods, err := a.podsOf(ctx, r, workload)
	isSettled := whyUnready(Object{Ref: r, Body: workload}).IsZero() && !slices.ContainsFunc(pods, func(p Object) bool { return !isPodReady(p.Body) })
	for _, p := range slices.Backward(pods) {
		awaitsRestart := restarted && isOnDelete(workload) &&
			edit.Text(p.Body, "metadata", "annotations", RestartedAt) != edit.Text(workload, "spec", "template", "metadata", "annotations", RestartedAt)
		isStuck := !isPodReady(p.Body) && (awaitsRestart || hasFormerRevision(workload, p))
		if !isStuck && !awaitsRestart {
			continue
		}
		outdated = append(outdated, p.Name)
		if hasItsTurn := isSettled && len(due) == 0; !Terminating(p.Body) && (isStuck || hasItsTurn) {
			due = append(due, p)
		}
	}
	return outdated, due, err
}

// hasFormerRevision reports whether a pod would come back with another template. Of the DaemonSets, only those
// under OnDelete need help.
func hasFormerRevision(workload map[string]any, pod Object) bool {
	if generation := edit.Text(workload, "metadata", "annotations", "deprecated.daemonset.template.generation"); generation != "" {
		return isOnDelete(workload) && edit.Text(pod.Body, "metadata", "labels", "pod-template-generation") != generation
	}
	revision := edit.Text(workload, "status", "updateRevision")
	ordinal, _ := strconv.Atoi(pod.Name[strings.LastIndex(pod.Name, "-")+1:]) // a DaemonSet has no such revision
	isUpdated := ordinal-intAt(workload, "spec", "ordinals", "start") >= partitionOf(workload)
	return revision != "" && isUpdated && edit.Text(pod.Body, "metadata", "labels", "controller-revision-hash") != revision
}

func (a *API) podsOf(ctx context.Context, r worklist.Ref, workload map[string]any) (pods []Object, err error) {
	var selector []string
	for name, value := range edit.Map(workload, "spec", "selector", "matchLabels") {
		selector = append(selector, fmt.Sprint(name, "=", value))
	}
	pod := worklist.Ref{Version: "v1", Resource: "pods", Kind: "Pod", Namespace: r.Namespace}
	all, err := a.List(ctx, pod.Collection()+"?labelSelector="+url.QueryEscape(strings.Join(selector, ",")))
	uid, _ := Identity(workload)
	for _, body := range all {
		if pod.Name = edit.Text(body, "metadata", "name"); edit.Get(body, "metadata", "ownerReferences", "uid="+uid) != nil {
			pods = append(pods, Object{Ref: pod, Body: body})
		}
	}
	return pods, err
}
