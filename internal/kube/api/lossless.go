package api

import (
	"bytes"
	"encoding/json"

	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DecodeLossless decodes a stored object that will be written back. It refuses protobuf in which an
// unknown field holds a value, because decoding would drop that value.
func DecodeLossless(value []byte) (map[string]any, error) {
	raw, is := bytes.CutPrefix(value, []byte(protobufMagic))
	if !is {
		var out map[string]any
		d := json.NewDecoder(bytes.NewReader(value))
		d.UseNumber()
		if err := d.Decode(&out); err != nil || out == nil {
			return nil, i18n.Errorf("the value is encrypted or is not a Kubernetes object")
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
	message, ok := obj.(interface{ Marshal() ([]byte, error) })
	if !ok {
		return nil, i18n.Errorf("cannot encode a %s as protobuf", envelope.Kind)
	}
	encoded, err := message.Marshal()
	if err != nil {
		return nil, i18n.Errorf("encode %s: %w", envelope.Kind, err)
	}
	if !preservesValues(envelope.Raw, encoded) {
		return nil, i18n.Errorf("the object has fields that are not in Kubernetes %s, the version that this Salvor supports", PublishedVersion)
	}
	return Map(obj)
}

// preservesValues reports whether every value in the stored protobuf message is also in its
// re-encoding. Empty fields may be missing: Kubernetes writes unset strings too, such as
// metadata.clusterName up to 1.24. A number or boolean always counts as a value, because an
// explicit 0 or false can differ from the field's default.
func preservesValues(stored, encoded []byte) bool {
	if bytes.Equal(stored, encoded) {
		return true
	}
	before, ok := wireFields(stored)
	if !ok {
		return false
	}
	after, ok := wireFields(encoded)
	if !ok {
		return false
	}
	for number, values := range before {
		for i, v := range values {
			if i >= len(after[number]) {
				if len(v.data) > 0 {
					return false
				}
			} else if v.kind == protowire.BytesType && !preservesValues(v.data, after[number][i].data) {
				return false
			}
		}
	}
	return true
}

// wireValue is one occurrence of a protobuf field, without its tag and length.
type wireValue struct {
	kind protowire.Type
	data []byte
}

// wireFields splits a protobuf message by field number. It returns false if b is not a message.
func wireFields(b []byte) (map[protowire.Number][]wireValue, bool) {
	fields := map[protowire.Number][]wireValue{}
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			return nil, false
		}
		size := protowire.ConsumeFieldValue(number, kind, b[tag:])
		if size < 0 {
			return nil, false
		}
		data := b[tag : tag+size]
		if kind == protowire.BytesType {
			data, _ = protowire.ConsumeBytes(data) // ConsumeFieldValue has checked the length
		}
		fields[number] = append(fields[number], wireValue{kind, data})
		b = b[tag+size:]
	}
	return fields, true
}
