package table

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// apiService holds the displayed fields of an APIService (k8s.io/kube-aggregator
// pkg/registry/apiservice/etcd).
type apiService struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Service *struct {
			Namespace string `json:"namespace"`
			Name      string `json:"name"`
		} `json:"service"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

func apiregistration() map[string]Kind {
	return map[string]Kind{
		"APIService": kind(func(o *apiService, now clock) []any {
			service, available := "Local", "Unknown"
			if s := o.Spec.Service; s != nil {
				service = s.Namespace + "/" + s.Name
			}
			for _, c := range o.Status.Conditions {
				if c.Type != "Available" {
					continue
				}
				available = string(c.Status)
				if c.Status != metav1.ConditionTrue && c.Reason != "" {
					available += " (" + c.Reason + ")"
				}
				break
			}
			return []any{o.Name, service, available, now.age(o.ObjectMeta)}
		}, name(), text("Service", "The reference to the service that hosts this API endpoint."), text("Available", "Whether this service is available."), age()),
	}
}
