package ingest

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/inventory"
)

func nodeOf(m inventory.Meta, o *corev1.Node) inventory.Node {
	i := o.Status.NodeInfo
	n := inventory.Node{Meta: m, Cordoned: o.Spec.Unschedulable, Version: i.KubeletVersion, Kernel: i.KernelVersion, Image: i.OSImage, Runtime: i.ContainerRuntimeVersion,
		ProviderID: o.Spec.ProviderID, Labels: o.Labels, Annotations: o.Annotations}
	for _, c := range o.Status.Conditions {
		if c.Type == corev1.NodeReady {
			n.Ready, n.Since = c.Status == corev1.ConditionTrue, c.LastTransitionTime.Time
		}
	}
	for _, a := range o.Status.Addresses {
		if a.Type == corev1.NodeInternalIP && n.Address == "" {
			n.Address, n.Kubelet = a.Address, net.JoinHostPort(a.Address, fmt.Sprint(cmp.Or(o.Status.DaemonEndpoints.KubeletEndpoint.Port, 10250)))
		}
	}
	for _, t := range o.Spec.Taints {
		n.Taints = append(n.Taints, t.Key)
	}
	return n
}

func addPod(in *inventory.Inventory, m inventory.Meta, o *corev1.Pod) {
	if o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed || o.Annotations[corev1.MirrorPodAnnotationKey] != "" {
		return
	}
	p := inventory.Pod{Meta: m, Node: o.Spec.NodeName, Phase: string(o.Status.Phase), Account: m.Namespace + "/" + cmp.Or(o.Spec.ServiceAccountName, "default"),
		RunsToCompletion: o.Spec.RestartPolicy == corev1.RestartPolicyNever || o.Spec.RestartPolicy == corev1.RestartPolicyOnFailure}
	for _, v := range o.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			p.Claims = append(p.Claims, m.Namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		}
	}
	for _, c := range slices.Concat(o.Spec.Containers, o.Spec.InitContainers) {
		p.Images = append(p.Images, c.Image)
	}
	for _, r := range o.OwnerReferences {
		if valueOrZero(r.Controller) {
			p.Controller = r.Kind + "/" + r.Name
		}
	}
	p.Ready = slices.ContainsFunc(o.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue })
	in.Pods = append(in.Pods, p)
}

func addJob(in *inventory.Inventory, m inventory.Meta, o *batchv1.Job) {
	ended := func(c batchv1.JobCondition) bool {
		return (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue
	}
	if !slices.ContainsFunc(o.Status.Conditions, ended) {
		in.Jobs = append(in.Jobs, m)
	}
}

func addCronJob(in *inventory.Inventory, m inventory.Meta, o *batchv1.CronJob) {
	if !valueOrZero(o.Spec.Suspend) {
		in.CronJobs = append(in.CronJobs, inventory.CronJob{Meta: m, Schedule: o.Spec.Schedule, Zone: valueOrZero(o.Spec.TimeZone), Last: cmp.Or(valueOrZero(o.Status.LastScheduleTime).Time, o.CreationTimestamp.Time)})
	}
}

func autoscalerOf(m inventory.Meta, o *autoscalingv2.HorizontalPodAutoscaler) inventory.Autoscaler {
	return inventory.Autoscaler{Meta: m, Target: o.Spec.ScaleTargetRef.Kind + "/" + o.Spec.ScaleTargetRef.Name,
		CurrentReplicas: o.Status.CurrentReplicas, DesiredReplicas: min(max(o.Status.DesiredReplicas, valueOrZero(o.Spec.MinReplicas)), o.Spec.MaxReplicas),
		Refused: slices.ContainsFunc(o.Status.Conditions, func(c autoscalingv2.HorizontalPodAutoscalerCondition) bool { return c.Reason == "FailedUpdateScale" })}
}
