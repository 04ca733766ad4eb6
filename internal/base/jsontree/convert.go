package jsontree

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// Of returns what Parse returns for the JSON encoding of v, mostly without making that text. The result shares nothing
// with v that can be modified.
func Of(v any) (any, error) {
	if v == nil {
		return nil, nil
	}
	return convert(reflect.ValueOf(v))
}

// convert handles the types that the Kubernetes API is made of, and leaves the rest to encoding/json.
func convert(v reflect.Value) (any, error) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil, nil
		}
		return convert(v.Elem())
	default:
	}
	l := layoutOf(v.Type())
	if !l.isPlain {
		return throughText(v)
	}
	switch v.Kind() {
	case reflect.Bool:
		return v.Bool(), nil
	case reflect.Int, reflect.Int32, reflect.Int64:
		return v.Int(), nil
	case reflect.String:
		if text := v.String(); utf8.ValidString(text) {
			return text, nil
		}
	case reflect.Slice:
		return convertSlice(v)
	case reflect.Map:
		return convertMap(v)
	case reflect.Struct:
		return convertStruct(v, l.members)
	default:
	}
	return throughText(v)
}

func throughText(v reflect.Value) (any, error) {
	if v.CanAddr() {
		v = v.Addr()
	}
	encode := func() ([]byte, error) { return json.Marshal(v.Interface()) }
	if m, encodesItself := reflect.TypeAssert[json.Marshaler](v); encodesItself {
		encode = m.MarshalJSON
	}
	text, err := encode()
	if err != nil {
		return nil, err
	}
	return Parse(text)
}

func convertSlice(v reflect.Value) (_ any, err error) {
	switch {
	case v.IsNil():
		return nil, nil
	case v.Type() == reflect.TypeFor[[]byte]():
		return base64.StdEncoding.EncodeToString(v.Bytes()), nil
	case v.Type().Elem().Kind() == reflect.Uint8:
		return throughText(v)
	}
	list := make([]any, v.Len())
	for i := range list {
		if list[i], err = convert(v.Index(i)); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func convertMap(v reflect.Value) (_ any, err error) {
	if v.IsNil() {
		return nil, nil
	}
	object := make(map[string]any, v.Len())
	for entry := v.MapRange(); entry.Next(); {
		key := entry.Key()
		if key.Kind() != reflect.String || !utf8.ValidString(key.String()) {
			return throughText(v)
		}
		if object[key.String()], err = convert(entry.Value()); err != nil {
			return nil, err
		}
	}
	return object, nil
}

func convertStruct(v reflect.Value, members []member) (_ any, err error) {
	object := map[string]any{}
	for _, m := range members {
		value := v.FieldByIndex(m.index)
		if m.omitsEmpty && isEmpty(value) || m.omitsZero && isZero(value) {
			continue
		}
		if object[m.name], err = convert(value); err != nil {
			return nil, err
		}
	}
	return object, nil
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Struct:
		return false
	case reflect.Array, reflect.Map, reflect.Slice:
		return v.Len() == 0
	default:
		return v.IsZero()
	}
}

func isZero(v reflect.Value) bool {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return true
	}
	receiver := v
	if v.Kind() != reflect.Pointer && v.CanAddr() {
		receiver = v.Addr()
	}
	if z, decidesItself := reflect.TypeAssert[interface{ IsZero() bool }](receiver); decidesItself {
		return z.IsZero()
	}
	return v.IsZero()
}

// layout is how a type is encoded.
type layout struct {
	// isPlain is false if the type encodes itself, or is a struct for which encoding/json has further rules.
	isPlain bool
	members []member
}

// member is a field of a struct, or of one that it embeds.
type member struct {
	name                  string
	index                 []int
	omitsEmpty, omitsZero bool
}

// layouts has a *layout for each reflect.Type.
var layouts sync.Map

func layoutOf(t reflect.Type) *layout {
	known, _ := layouts.Load(t)
	if l, isKnown := known.(*layout); isKnown {
		return l
	}
	methods := reflect.PointerTo(t)
	encodesItself := methods.Implements(reflect.TypeFor[json.Marshaler]()) || methods.Implements(reflect.TypeFor[encoding.TextMarshaler]())
	l := &layout{isPlain: !encodesItself && t != reflect.TypeFor[json.Number]()}
	if l.isPlain && t.Kind() == reflect.Struct {
		l.isPlain = l.addMembers(t, nil)
	}
	layouts.Store(t, l)
	return l
}

// addMembers adds the fields of the struct at an index, and reports whether all of them are plain.
func (l *layout) addMembers(t reflect.Type, index []int) bool {
	for f := range t.Fields() {
		tag, at := f.Tag.Get("json"), slices.Concat(index, f.Index)
		name, rest, _ := strings.Cut(tag, ",")
		options := strings.Split(rest, ",")
		isTaken := slices.ContainsFunc(l.members, func(m member) bool { return m.name == name })
		switch {
		case tag == "-", !f.IsExported() && !f.Anonymous:
		case name == "" && f.Anonymous && f.Type.Kind() == reflect.Struct:
			if !l.addMembers(f.Type, at) {
				return false
			}
		case name == "", isTaken, !f.IsExported(), slices.Contains(options, "string"):
			return false
		default:
			l.members = append(l.members, member{name, at, slices.Contains(options, "omitempty"), slices.Contains(options, "omitzero")})
		}
	}
	return true
}
