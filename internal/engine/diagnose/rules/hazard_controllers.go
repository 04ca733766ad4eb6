package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for what controllers would do after a restore.
const (
	HazardVolumes     Code = "hazard-volumes-deleted"
	HazardAttachments Code = "hazard-volume-attachments-stale"
	HazardJobs        Code = "hazard-jobs-run-again"
	HazardAutoscalers Code = "hazard-autoscalers-act"
	HazardGitOps      Code = "hazard-gitops-acts"
	HazardStores      Code = "hazard-other-stores"
	HazardExternal    Code = "hazard-outside-state"
)

// hazardControllerRules detects harm that controllers could do after a restore.
func hazardControllerRules() []rule {
	return []rule{
		{
			code: HazardVolumes, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Volumes }), params: []string{"count", "names"},
			transient:  true,
			title:      "Volumes would be deleted",
			finding:    "{subject}: {count} released {PersistentVolume has|PersistentVolumes have} reclaim policy Delete: {names}. The controller would delete the underlying storage volumes.",
			repair:     "Set their reclaim policy to Retain before the controller manager starts.",
			wrong:      "Starting the controllers first.",
			references: []string{"openshift/openshift-docs#33930"},
		},
		{
			code: HazardAttachments, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Attachments }), params: []string{"count", "names"},
			transient:  true,
			title:      "Volume attachments in the data are out of date",
			finding:    "{subject}: {count} {VolumeAttachment belongs|VolumeAttachments belong} to nodes or volumes that the data does not have: {names}. Such a volume may be attached elsewhere by now.",
			repair:     "Compare them with the storage system before the controllers start, and delete those that are wrong.",
			wrong:      "Forcing a detach while a pod writes.",
			references: []string{"openshift/openshift-docs#33930"},
		},
		{
			code: HazardJobs, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardJobs, params: []string{"jobs", "cron", "names"},
			transient: true,
			title:     "Jobs would run again",
			finding:   "{subject}: {jobs} unfinished {Job|Jobs} and {cron} {CronJob|CronJobs} would start: {names}.",
			repair:    "Before the controllers start, suspend the ones that must not run twice.",
			wrong:     "Letting payments or emails go out twice.",
		},
		{
			code: HazardAutoscalers, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Autoscalers }), params: []string{"count", "names"},
			transient:  true,
			title:      "Autoscalers would act without metrics",
			finding:    "{subject}: {count} {autoscaler|autoscalers} may change the number of pods as soon as {it runs|they run}: {names}.",
			repair:     "Start the controller manager with --controllers=*,-horizontalpodautoscaling until metrics.k8s.io is available.",
			wrong:      "Starting everything at once.",
			references: []string{"kubernetes/kubernetes#87199"},
		},
		{
			code: HazardGitOps, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.GitOps }), params: []string{"count", "names"},
			transient: true,
			title:     "GitOps would change the restored state",
			finding:   "{subject}: {count} {object applies|objects apply} an externally defined state to the cluster: {names}. {count:It|They} may overwrite what was restored, or bring back what was deleted.",
			repair:    "Suspend them, or scale their controllers to zero, before the controllers start. Compare, then resume them.",
			wrong:     "Noticing only after objects have been changed.",
		},
		{
			code: HazardStores, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return toNames(h.OtherStores) }), params: []string{"count", "names"},
			transient: true,
			title:     "Cluster state outside this data",
			finding:   "{subject}: {count} other {store holds|stores hold} cluster state: {names}. {count:It is|They are} not restored with this data and may be inconsistent with it.",
			repair:    "Restore them to the same point in time, or clear those whose data is disposable, such as events.",
			wrong:     "Restoring only one of them.",
		},
		{
			code: HazardExternal, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.External }), params: []string{"count", "names"},
			transient:  true,
			title:      "Services have addresses outside the cluster",
			finding:    "{subject}: {count} {Service has|Services have} load balancers or addresses outside the cluster: {names}. What was created or deleted there since the backup is not in the data.",
			repair:     "Compare them with the external load balancers, DNS records and routes before the cloud controller manager starts.",
			wrong:      "Letting the controller delete resources that it does not recognize.",
			references: []string{"openshift/openshift-docs#33930"},
		},
	}
}

// hazardJobs finds the Jobs and CronJobs in the data, which may run again after a restore.
func hazardJobs(_ view.Cluster, data restoreData) []occurrence {
	jobs, cronJobs := data.hazards.Jobs, data.hazards.CronJobs
	if jobs.Count+cronJobs.Count > 0 {
		names := append(append([]string{}, jobs.First...), cronJobs.First...)
		return data.report([]any{jobs.Count, cronJobs.Count, view.FirstFew(names)}, verbatim(names)...)
	}
	return nil
}
