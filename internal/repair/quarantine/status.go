package quarantine

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Status describes the quarantine of a running cluster.
type Status struct {
	// Since is when the quarantine began. It is absent if nothing is suspended.
	Since time.Time `json:"since,omitzero"`
	// Waves are the suspended waves, in the order in which to lift them.
	Waves []Held `json:"waves"`
	// Free are the service accounts with write access that are not suspended, apart from the
	// built-in controllers of workloads and Services.
	Free []string `json:"free,omitempty"`
}

// Held is one suspended wave.
type Held struct {
	Wave Wave `json:"wave"`
	// Who are the controllers and service accounts that the wave's policy blocks.
	Who []string `json:"who,omitempty"`
	// Objects are the objects changed for this wave, in the form that `quarantine lift` accepts.
	Objects []string `json:"objects,omitempty"`
	// Would predicts from the cluster's objects what happens when the wave is lifted.
	Would []i18n.Text `json:"would,omitempty"`
}

func labeledWave(m inventory.FullObject) Wave {
	return Wave(edit.Text(m.Object, "metadata", "labels", inventory.QuarantineLabel))
}

func annotation(m inventory.FullObject, name string) string {
	return edit.Text(m.Object, "metadata", "annotations", name)
}

func isPolicy(m inventory.FullObject) bool {
	return m.Group == admission && m.Name == labeledWave(m).Name()
}

// StatusOf returns what is currently suspended.
func StatusOf(in *inventory.Inventory, now time.Time) Status {
	s := Status{Waves: []Held{}}
	var who []string
	for _, w := range Waves() {
		h := Held{Wave: w}
		for _, m := range in.Marked {
			if labeledWave(m) != w {
				continue
			}
			if isPolicy(m) {
				h.Who = strings.Split(annotation(m, annotationHeld), ", ")
			} else {
				h.Objects = append(h.Objects, m.String())
			}
			if since := kube.QuarantinedSince(m.Object); s.Since.IsZero() || since.Before(s.Since) {
				s.Since = since
			}
		}
		if len(h.Who)+len(h.Objects) > 0 {
			h.Would = predictEffects(in, h, now)
			s.Waves, who = append(s.Waves, h), append(who, h.Who...)
		}
	}
	if len(s.Waves) > 0 {
		all := slices.Concat(slices.Collect(maps.Values(accountsByWave(in)))...)
		writers, policies := in.Writers(), HasPolicies(in)
		s.Free = slices.DeleteFunc(all, func(a string) bool {
			lostRoles := !policies && !slices.Contains(writers, a)
			return slices.Contains(who, a) || lostRoles
		})
		slices.Sort(s.Free)
	}
	return s
}

// predictEffects describes what happens when the wave is lifted and h.Objects are released.
func predictEffects(in *inventory.Inventory, h Held, now time.Time) (out []i18n.Text) {
	add := func(id, format string, args ...any) { out = append(out, i18n.New(id, format, args...)) }
	for _, m := range in.Marked {
		if m.Resource == "pods" && slices.Contains(h.Objects, m.String()) {
			add("would.start", "Pod %s would start as it was in the old data.", m.ID())
		}
	}
	switch h.Wave {
	case Storage:
		abandoned := in.Abandoned()
		for _, v := range in.Volumes {
			if abandoned[v.Name] && v.Reclaim != "Retain" {
				add("would.delete-volume", "Volume %s has lost its PVC, so its disk %s would be DELETED.", v.Name, v.Handle)
			} else if abandoned[v.Name] && slices.Contains(h.Objects, v.String()) {
				add("would.keep-volume", "Volume %s (%s) has no valid PVC. It keeps the Retain policy.", v.Name, v.Handle)
			}
		}
	case Jobs:
		for _, c := range in.CronJobs {
			if missedRun(c, now) {
				add("would.cron", "CronJob %s is due; according to this data it last ran at %s.", c.ID(), c.Last.UTC().Format(time.RFC3339))
			}
		}
		for _, j := range in.Jobs {
			add("would.job", "Job %s has not finished and may start pods.", j.ID())
		}
	case Autoscaling:
		for _, a := range in.Autoscalers {
			if a.CurrentReplicas != a.DesiredReplicas {
				add("would.scale", "Autoscaler %s would scale %s from %d to %d.", a.ID(), a.Target, a.CurrentReplicas, a.DesiredReplicas)
			} else if a.Refused {
				add("would.rescale",
					"Autoscaler %[1]s/%[2]s would scale away from %[3]d {replica|replicas}. Run `kubectl -n %[1]s describe hpa %[2]s` to see its target.",
					a.Namespace, a.Name, a.CurrentReplicas)
			}
		}
	case Operators:
		add("would.operate",
			"Operators would reconcile to their old resources, including outside the cluster. Apply the current definitions first.")
	case GitOps:
		add("would.sync", "GitOps would sync and prune using the sources and revisions in the old data. Check those first.")
		if mentions(strings.Join(slices.Concat(h.Who, h.Objects), " "), "argocd", "argo-cd") {
			out = append(out, i18n.Textf("Argo CD does not repeat a sync that ran out of retries during the quarantine. After the lift, run argocd app sync for each application whose last sync failed."))
		}
	case Webhooks:
		add("would.refuse", "These webhooks would again reject requests whenever they do not respond.")
	case Cleanup:
		out = append(out, predictGarbage(in)...)
		fallthrough
	case Evictions:
		out = append(out, predictEvictions(in)...)
	}
	return out
}

// missedRun reports whether a CronJob has missed a run. An invalid schedule counts as due.
func missedRun(c inventory.CronJob, now time.Time) bool {
	s, err := cron.Parse(c.Schedule)
	zone, zoneErr := time.LoadLocation(c.Zone)
	if err != nil || zoneErr != nil {
		return true
	}
	_, seconds := now.In(zone).Zone()
	utcOffset := time.Duration(seconds) * time.Second
	return s.Last(now.Add(utcOffset)).After(c.Last.Add(utcOffset))
}

// predictGarbage names the objects that Kubernetes would delete on its own.
func predictGarbage(in *inventory.Inventory) (out []i18n.Text) {
	doomed := in.PendingDeletion()
	for _, m := range in.All {
		if doomed[m.UID] {
			out = append(out, i18n.New("would.collect", "%s would be deleted: it has no owner, or was being deleted.", m))
		}
	}
	return out
}

// predictEvictions counts the pods that Kubernetes would evict from each node that is not ready.
func predictEvictions(in *inventory.Inventory) (out []i18n.Text) {
	pods := map[string]int{}
	for _, p := range in.Pods {
		if p.Node != "" && !strings.HasPrefix(p.Controller, "DaemonSet/") {
			pods[p.Node]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		if n, _ := in.Node(name); !n.Ready {
			out = append(out, i18n.New("would.evict", "%d {pod|pods} would be evicted from %s, which is not Ready.", pods[name], name))
		}
	}
	return out
}
