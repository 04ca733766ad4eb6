package table

import (
	"cmp"
	"time"

	certificatesv1 "k8s.io/api/certificates/v1"
	certificatesv1beta1 "k8s.io/api/certificates/v1beta1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"
)

func certificates() map[string]Kind {
	spec, pod := certificatesv1beta1.CertificateSigningRequestSpec{}, certificatesv1beta1.PodCertificateRequestSpec{}
	return map[string]Kind{
		"CertificateSigningRequest": kind(func(o *certificatesv1.CertificateSigningRequest, now clock) []any {
			lasts := "<none>"
			if s := o.Spec.ExpirationSeconds; s != nil {
				lasts = duration.HumanDuration(time.Duration(*s) * time.Second)
			}
			return []any{o.Name, now.age(o.ObjectMeta), cmp.Or(o.Spec.SignerName, "<none>"), o.Spec.Username, lasts, requestCondition(o)}
		}, name(), age(), text("SignerName", doc(spec, "signerName")), text("Requestor", doc(spec, "request")),
			text("RequestedDuration", doc(spec, "expirationSeconds")),
			text("Condition", doc(certificatesv1beta1.CertificateSigningRequestStatus{}, "conditions"))),
		"ClusterTrustBundle": kind(func(o *certificatesv1beta1.ClusterTrustBundle, _ clock) []any {
			return []any{o.Name, cmp.Or(o.Spec.SignerName, "<none>")}
		}, name(), text("SignerName", doc(certificatesv1beta1.ClusterTrustBundleSpec{}, "signerName"))),
		"PodCertificateRequest": kind(func(o *certificatesv1beta1.PodCertificateRequest, _ clock) []any {
			return []any{
				o.Name, o.Spec.PodName, o.Spec.ServiceAccountName, string(o.Spec.NodeName), o.Spec.SignerName, podRequestState(o),
				labels.FormatLabels(o.Spec.UnverifiedUserAnnotations),
			}
		}, name(), text("PodName", doc(pod, "podName")), text("ServiceAccountName", doc(pod, "serviceAccountName")),
			text("NodeName", doc(pod, "nodeName")), text("SignerName", doc(pod, "signerName")),
			text("State", "Is the request Pending, Issued, Denied, or Failed?"), text("UnverifiedUserAnnotations", doc(pod, "unverifiedUserAnnotations"))),
	}
}

func requestCondition(o *certificatesv1.CertificateSigningRequest) string {
	has := map[certificatesv1.RequestConditionType]bool{}
	for _, c := range o.Status.Conditions {
		has[c.Type] = true
	}
	condition := "Pending"
	switch {
	case has[certificatesv1.CertificateDenied]:
		condition = "Denied"
	case has[certificatesv1.CertificateApproved]:
		condition = "Approved"
	}
	if has[certificatesv1.CertificateFailed] {
		condition += ",Failed"
	}
	if len(o.Status.Certificate) > 0 {
		condition += ",Issued"
	}
	return condition
}

func podRequestState(o *certificatesv1beta1.PodCertificateRequest) string {
	state := "Pending"
	for _, c := range o.Status.Conditions {
		switch c.Type {
		case certificatesv1beta1.PodCertificateRequestConditionTypeIssued, certificatesv1beta1.PodCertificateRequestConditionTypeDenied,
			certificatesv1beta1.PodCertificateRequestConditionTypeFailed:
			state = c.Type
		}
	}
	return state
}
