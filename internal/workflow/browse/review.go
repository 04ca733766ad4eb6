package browse

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
)

// isReview reports whether a resource is an access review, which clients create with a POST.
// Reviews are answered for this server: reads are allowed and everything else is denied.
func isReview(resource string) bool {
	switch resource {
	case "selfsubjectaccessreviews", "subjectaccessreviews", "localsubjectaccessreviews", "selfsubjectrulesreviews", "selfsubjectreviews":
		return true
	}
	return false
}

const maxReviewBytes = 1 << 20

func (s *Server) serveReview(w http.ResponseWriter, r *http.Request, resource string) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxReviewBytes))
	if err != nil {
		fail(w, apierrors.NewBadRequest(err.Error()))
		return
	}
	asked, document, err := decodeReview(r.Header.Get("Content-Type"), body)
	if err != nil {
		fail(w, apierrors.NewBadRequest(err.Error()))
		return
	}
	reads := []string{"get", "list", "watch"}
	var status any
	switch resource {
	case "selfsubjectreviews":
		status = authenticationv1.SelfSubjectReviewStatus{UserInfo: authenticationv1.UserInfo{Username: user}}
	case "selfsubjectrulesreviews":
		status = authorizationv1.SubjectRulesReviewStatus{
			ResourceRules:    []authorizationv1.ResourceRule{{Verbs: reads, APIGroups: []string{"*"}, Resources: []string{"*"}}},
			NonResourceRules: []authorizationv1.NonResourceRule{{Verbs: []string{"get"}, NonResourceURLs: []string{"*"}}}}
	default:
		verb := ""
		if a := asked.ResourceAttributes; a != nil && a.Subresource == "" {
			verb = a.Verb
		} else if a := asked.NonResourceAttributes; a != nil {
			verb = a.Verb
		}
		allowed := slices.Contains(reads, verb)
		status = authorizationv1.SubjectAccessReviewStatus{Allowed: allowed, Denied: !allowed, Reason: "salvor backup browse is read-only"}
	}
	document["status"] = status
	respond(w, http.StatusCreated, document)
}

// decodeReview decodes a review. It also returns it as a generic document, to which the status is
// added.
func decodeReview(contentType string, body []byte) (authorizationv1.SelfSubjectAccessReviewSpec, map[string]any, error) {
	var q authorizationv1.SelfSubjectAccessReview
	document := map[string]any{}
	if !strings.HasPrefix(contentType, runtime.ContentTypeProtobuf) {
		err := errors.Join(json.Unmarshal(body, &q), json.Unmarshal(body, &document))
		return q.Spec, document, err
	}
	// All access review kinds have their attributes in the same two fields.
	var envelope runtime.Unknown
	err := envelope.Unmarshal(bytes.TrimPrefix(body, []byte("k8s\x00")))
	if err == nil && strings.HasSuffix(envelope.Kind, "AccessReview") {
		err = q.Unmarshal(envelope.Raw)
	}
	document["apiVersion"], document["kind"], document["metadata"] = envelope.APIVersion, envelope.Kind, map[string]any{}
	return q.Spec, document, err
}
