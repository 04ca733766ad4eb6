package table

import (
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

func batch() map[string]Kind {
	spec, status := batchv1.CronJobSpec{}, batchv1.CronJobStatus{}
	selector := wide(text("Selector", doc(batchv1.JobSpec{}, "selector")))
	return map[string]Kind{
		"Job": kind(func(o *batchv1.Job, now clock) []any {
			return append([]any{o.Name, jobStatus(o), formatCompletions(o), jobDuration(o, now.now), now.age(o.ObjectMeta)},
				templateCells(o.Spec.Template, o.Spec.Selector)...)
		}, name(), text("Status", "Status of the job."), text("Completions", doc(batchv1.JobStatus{}, "succeeded")),
			text("Duration", "Time required to complete the job."), age(), wide(containerNames()), wide(containerImages()), selector),
		"CronJob": kind(func(o *batchv1.CronJob, now clock) []any {
			last := "<none>"
			if o.Status.LastScheduleTime != nil {
				last = now.since(o.Status.LastScheduleTime.Time)
			}
			suspended := "False"
			if deref(o.Spec.Suspend, false) {
				suspended = "True"
			}
			return append([]any{
				o.Name, o.Spec.Schedule, deref(o.Spec.TimeZone, "<none>"), suspended, int64(len(o.Status.Active)), last, now.age(o.ObjectMeta),
			}, templateCells(o.Spec.JobTemplate.Spec.Template, o.Spec.JobTemplate.Spec.Selector)...)
		}, name(), text("Schedule", doc(spec, "schedule")), text("Timezone", doc(spec, "timeZone")), flag("Suspend", doc(spec, "suspend")),
			number("Active", doc(status, "active")), text("Last Schedule", doc(status, "lastScheduleTime")), age(),
			wide(containerNames()), wide(containerImages()), selector),
	}
}

func jobStatus(o *batchv1.Job) string {
	has := map[batchv1.JobConditionType]bool{}
	for _, c := range o.Status.Conditions {
		has[c.Type] = c.Status == corev1.ConditionTrue
	}
	switch {
	case has[batchv1.JobComplete]:
		return "Complete"
	case has[batchv1.JobFailed]:
		return "Failed"
	case o.DeletionTimestamp != nil:
		return "Terminating"
	case has[batchv1.JobSuspended]:
		return "Suspended"
	case has[batchv1.JobFailureTarget]:
		return "FailureTarget"
	case has[batchv1.JobSuccessCriteriaMet]:
		return "SuccessCriteriaMet"
	}
	return "Running"
}

func formatCompletions(o *batchv1.Job) string {
	if o.Spec.Completions != nil {
		return fmt.Sprintf("%d/%d", o.Status.Succeeded, *o.Spec.Completions)
	}
	if parallel := deref(o.Spec.Parallelism, 0); parallel > 1 {
		return fmt.Sprintf("%d/1 of %d", o.Status.Succeeded, parallel)
	}
	return fmt.Sprintf("%d/1", o.Status.Succeeded)
}

// jobDuration returns how long a Job ran or, if it has not completed, how long it has run until end.
func jobDuration(o *batchv1.Job, end time.Time) string {
	if o.Status.StartTime == nil {
		return ""
	}
	if o.Status.CompletionTime != nil {
		end = o.Status.CompletionTime.Time
	}
	return duration.HumanDuration(end.Sub(o.Status.StartTime.Time))
}
