package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Record is one object. A backup stores records as JSON Lines, so its fields must not change.
type Record struct {
	// Key is the key under which an API server stores the object in etcd.
	Key string `json:"key"`
	// Revision is the object's resourceVersion.
	Revision int64 `json:"revision"`
	// Object is the JSON that the API server returned, on one line and with apiVersion and kind.
	Object json.RawMessage `json:"object"`

	// uid is known only for a record that comes straight from the API.
	uid string
}

// record returns the record for an item of a list or a watch. It copies the item.
func (r resource) record(item json.RawMessage) (Record, error) {
	var head struct {
		Kind     string
		Metadata struct{ Namespace, Name, UID, ResourceVersion string }
	}
	if err := json.Unmarshal(item, &head); err != nil {
		return Record{}, err
	}
	if head.Metadata.Name == "" {
		return Record{}, i18n.Errorf("the API server returned an object without a name")
	}
	object := append(make([]byte, 0, len(item)+100), '{')
	if head.Kind == "" { // lists of built-in kinds name the kind only once
		object = fmt.Appendf(object, `"kind":%q,"apiVersion":%q,`, r.kind, r.apiVersion())
	}
	for line := range bytes.SplitSeq(item[1:], []byte("\n")) { // JSON has line breaks only between tokens
		object = append(object, line...)
	}
	key := kube.ObjectKey{Resource: kube.ResourcePath(r.group, r.plural), Namespace: head.Metadata.Namespace, Name: head.Metadata.Name}
	return Record{key.String(), parseRevision(head.Metadata.ResourceVersion), object, head.Metadata.UID}, nil
}

// Resource returns the record's resource as RESOURCE.GROUP. The group is missing for a built-in
// resource that this version of Salvor does not know.
func (r Record) Resource() string {
	key, _ := kube.Split(r.Key)
	if known, ok := kube.ResourceAt(key.Resource); ok {
		return resource{group: known.Group, plural: known.Name}.name()
	}
	return key.Resource
}

// Encode writes the record as one line. Unlike json.Marshal, it does not parse the object again.
func (r Record) Encode(w io.Writer) error {
	key, err := json.Marshal(r.Key)
	if err == nil {
		_, err = fmt.Fprintf(w, "{\"key\":%s,\"revision\":%d,\"object\":%s}\n", key, r.Revision, []byte(r.Object))
	}
	return err
}

// Decode reads records until the end of r. A record's object is valid only during the call to visit.
func Decode(r io.Reader, visit func(Record) error) error {
	var record Record
	for in, n := json.NewDecoder(r), 1; ; n++ {
		record = Record{Object: record.Object[:0]}
		err := in.Decode(&record)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if _, ok := kube.Split(record.Key); err == nil && (!ok || len(record.Object) == 0) {
			err = i18n.Errorf("it has no valid key or no content")
		}
		if err != nil {
			return i18n.Errorf("read object %d: %w", n, err)
		}
		if err := visit(record); err != nil {
			return err
		}
	}
}
