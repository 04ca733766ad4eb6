package recreate

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Create is the client's Create, without a Secret's values in the warnings and the error. An admission
// policy can quote them, and its message ends up in journals and reports.
func (a *API) Create(ctx context.Context, collection string, body map[string]any, w client.WriteOptions) (map[string]any, []string, error) {
	return writtenObject(body).cutFrom(a.Client.Create(ctx, collection, body, w))
}

// Replace is the client's Replace, with messages as for Create.
func (a *API) Replace(ctx context.Context, path string, body map[string]any, w client.WriteOptions) (map[string]any, []string, error) {
	return writtenObject(body).cutFrom(a.Client.Replace(ctx, path, body, w))
}

// Merge is the client's Merge, with messages as for Create.
func (a *API) Merge(ctx context.Context, path string, body map[string]any, w client.WriteOptions) (map[string]any, []string, error) {
	return writtenObject(body).cutFrom(a.Client.Merge(ctx, path, body, w))
}

// writtenObject is the body of a request.
type writtenObject map[string]any

// minSecretText excludes values such as "1", which occur in a message by chance.
const minSecretText = 4

// secretTexts returns the forms in which a message may quote a Secret, the longest first.
func secretTexts(body map[string]any) (texts []string) {
	for _, value := range edit.Map(body, "data") {
		encoded, _ := value.(string)
		plain, _ := base64.StdEncoding.DecodeString(encoded) // the API server has validated it
		texts = append(texts, encoded)
		for line := range strings.Lines(string(plain)) {
			line = strings.TrimSpace(line)
			quoted := strconv.Quote(line)
			texts = append(texts, line, quoted[1:len(quoted)-1])
		}
	}
	texts = slices.DeleteFunc(texts, func(text string) bool { return len(text) < minSecretText })
	slices.SortFunc(texts, func(a, b string) int { return len(b) - len(a) })
	return texts
}

// secretCutter replaces a Secret's values. It keeps the parts of a message that Salvor looks for, or
// that a reader knows: a gap in the Secret's own name would reveal the value.
func secretCutter(body map[string]any) *strings.Replacer {
	var pairs []string
	for _, known := range []string{strconv.Quote(edit.Text(body, "metadata", "name")), strconv.Quote(edit.Text(body, "metadata", "namespace")), noDryRun} {
		pairs = append(pairs, known, known)
	}
	for _, text := range secretTexts(body) {
		pairs = append(pairs, text, "«cut out»")
	}
	return strings.NewReplacer(pairs...)
}

func (o writtenObject) cutFrom(object map[string]any, warnings []string, err error) (map[string]any, []string, error) {
	var status *client.StatusError
	hasMessage := errors.As(err, &status) || len(warnings) > 0
	if !hasMessage || o["kind"] != "Secret" {
		return object, warnings, err
	}
	cut := secretCutter(o).Replace
	for i := range warnings {
		warnings[i] = cut(warnings[i])
	}
	if status != nil && cut(status.Message) != status.Message {
		status.Message = cut(status.Message)
		err = status // the errors that wrap it have copied the message
	}
	return object, warnings, err
}
