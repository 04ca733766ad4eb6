package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
)

// Whole decodes a stored object for who writes it back. It refuses protobuf with fields
// of a later Kubernetes, which decoding drops.
func Whole(value []byte) (map[string]any, error) {
	raw, is := bytes.CutPrefix(value, []byte(protobufMark))
	if !is {
		var out map[string]any
		d := json.NewDecoder(bytes.NewReader(value))
		d.UseNumber()
		if err := d.Decode(&out); err != nil || out == nil {
			return nil, errors.New("it is encrypted, or no object")
		}
		return out, nil
	}
	obj, err := fromProtobuf(raw)
	if err != nil {
		return nil, err
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(raw); err != nil {
		return nil, err
	}
	if sized, ok := obj.(interface{ Size() int }); !ok || sized.Size() < len(envelope.Raw) {
		return nil, fmt.Errorf("it has fields that Kubernetes %s, which this salvor knows, does not have", PublishedVersion)
	}
	return Map(obj)
}
