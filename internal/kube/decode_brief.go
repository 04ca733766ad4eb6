package kube

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DecodeBrief is a faster [Decode] that allocates little, for scanning many objects. From a
// protobuf value it reads only the kind, UID, owners, deletion flag and, if requested, the labels.
func DecodeBrief(key string, value []byte, labels bool) (Metadata, error) {
	if !bytes.HasPrefix(value, []byte(PrefixProtobuf)) {
		return Decode(key, value)
	}
	o := Metadata{Encoding: Protobuf}
	var raw []byte
	err := eachField(value[len(PrefixProtobuf):], func(number protowire.Number, v []byte) error {
		switch number {
		case 1: // runtime.Unknown.typeMeta
			return o.parseTypeMeta(v)
		case 2: // runtime.Unknown.raw
			raw = v
		}
		return nil
	})
	if err == nil && (o.Kind == "" || o.Version == "") {
		err = i18n.Errorf("the envelope has no kind")
	}
	if err == nil {
		err = eachField(raw, func(number protowire.Number, v []byte) error {
			if number != 1 { // field 1 is ObjectMeta in every kind
				return nil
			}
			return o.parseMeta(v, labels)
		})
	}
	if err != nil {
		return Metadata{}, i18n.Errorf("decode %s: protobuf: %w", key, err)
	}
	return o, nil
}

var errWire = i18n.Errorf("invalid protobuf message")

// eachField calls visit for each length-delimited field of a protobuf message, with a subslice of b.
func eachField(b []byte, visit func(protowire.Number, []byte) error) error {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return errWire
		}
		b = b[n:]
		if kind != protowire.BytesType {
			if n = protowire.ConsumeFieldValue(number, kind, b); n < 0 {
				return errWire
			}
			b = b[n:]
			continue
		}
		v, n := protowire.ConsumeBytes(b)
		if n < 0 {
			return errWire
		}
		if err := visit(number, v); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

func (o *Metadata) parseTypeMeta(typeMeta []byte) error {
	return eachField(typeMeta, func(number protowire.Number, v []byte) error {
		switch number {
		case 1: // apiVersion
			o.Group, o.Version = SplitAPIVersion(string(v))
		case 2:
			o.Kind = string(v)
		}
		return nil
	})
}

// parseMeta reads an ObjectMeta (k8s.io/apimachinery/pkg/apis/meta/v1/generated.proto).
func (o *Metadata) parseMeta(b []byte, labels bool) error {
	return eachField(b, func(number protowire.Number, v []byte) error {
		switch number {
		case 5:
			o.UID = string(v)
		case 9: // deletionTimestamp
			o.Deleting = true
		case 11: // one label
			if labels {
				return o.parseLabel(v)
			}
		case 13: // one ownerReference, whose field 4 is the UID
			return eachField(v, func(number protowire.Number, v []byte) error {
				if number == 4 {
					o.Owners = append(o.Owners, string(v))
				}
				return nil
			})
		}
		return nil
	})
}

// parseLabel adds one entry of a protobuf map, which has the key in field 1 and the value in field 2.
func (o *Metadata) parseLabel(entry []byte) error {
	var name, value string
	err := eachField(entry, func(number protowire.Number, v []byte) error {
		if number == 1 {
			name = string(v)
		} else if number == 2 {
			value = string(v)
		}
		return nil
	})
	if o.Labels == nil {
		o.Labels = map[string]string{}
	}
	o.Labels[name] = value
	return err
}

// DecodePodPlacement reads nodeName (spec, field 10) and phase (status, field 1) of a
// protobuf pod (k8s.io/api/core/v1/generated.proto).
func DecodePodPlacement(value []byte) (node, phase string, err error) {
	err = eachField(value[len(PrefixProtobuf):], func(number protowire.Number, raw []byte) error {
		if number != 2 { // runtime.Unknown.raw
			return nil
		}
		return eachField(raw, func(part protowire.Number, v []byte) error {
			if part != 2 && part != 3 { // spec and status
				return nil
			}
			return eachField(v, func(number protowire.Number, v []byte) error {
				switch {
				case part == 2 && number == 10:
					node = string(v)
				case part == 3 && number == 1:
					phase = string(v)
				}
				return nil
			})
		})
	})
	return node, phase, err
}
