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

// answered tells the questions about access, which clients write like objects. They are
// answered for this server: reading is allowed, and nothing else.
func answered(resource string) bool {
	switch resource {
	case "selfsubjectaccessreviews", "subjectaccessreviews", "localsubjectaccessreviews", "selfsubjectrulesreviews", "selfsubjectreviews":
		return true
	}
	return false
}

// maxQuestion is more than any such question has.
const maxQuestion = 1 << 20

func (s *Server) review(w http.ResponseWriter, r *http.Request, resource string) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxQuestion))
	if err != nil {
		fail(w, apierrors.NewBadRequest(err.Error()))
		return
	}
	asked, document, err := read(r.Header.Get("Content-Type"), body)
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
		status = authorizationv1.SubjectAccessReviewStatus{Allowed: allowed, Denied: !allowed, Reason: "salvor browse lets everything be read and nothing be changed"}
	}
	document["status"] = status
	answer(w, http.StatusCreated, document)
}

// read reads a question, and gives it as a document too, in which the answer goes back.
func read(contentType string, body []byte) (authorizationv1.SelfSubjectAccessReviewSpec, map[string]any, error) {
	var q authorizationv1.SelfSubjectAccessReview
	document := map[string]any{}
	if !strings.HasPrefix(contentType, runtime.ContentTypeProtobuf) {
		err := errors.Join(json.Unmarshal(body, &q), json.Unmarshal(body, &document))
		return q.Spec, document, err
	}
	// All these kinds have the attributes of what is asked for in the same two fields.
	var envelope runtime.Unknown
	err := envelope.Unmarshal(bytes.TrimPrefix(body, []byte("k8s\x00")))
	if err == nil && strings.HasSuffix(envelope.Kind, "AccessReview") {
		err = q.Unmarshal(envelope.Raw)
	}
	document["apiVersion"], document["kind"], document["metadata"] = envelope.APIVersion, envelope.Kind, map[string]any{}
	return q.Spec, document, err
}
