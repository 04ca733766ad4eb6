// Package jsontree holds JSON in the form that Kubernetes uses for unstructured objects: map[string]any, []any, string,
// int64, float64, bool and nil. Its functions have the results of encoding/json and reflect, several times as fast.
package jsontree

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var decoders = sync.Pool{New: func() any { return new(jsontext.Decoder) }}

// Parse decodes a JSON value. Integers become int64, because a float64 changes those above 2^53.
func Parse(text []byte) (any, error) {
	in, _ := decoders.Get().(*jsontext.Decoder)
	defer decoders.Put(in)
	in.Reset(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	v, err := parseValue(in)
	if errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	if rest := bytes.TrimLeft(text[in.InputOffset():], " \t\r\n"); len(rest) > 0 {
		return nil, i18n.Errorf("invalid character %q after the JSON value", rest[0])
	}
	return v, nil
}

func parseValue(in *jsontext.Decoder) (any, error) {
	token, err := in.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case '{':
		return parseObject(in)
	case '[':
		return parseList(in)
	case '"':
		return token.String(), nil
	case '0':
		return parseNumber(token.String())
	case 'n':
		return nil, nil
	default:
		return token.Bool(), nil
	}
}

func parseObject(in *jsontext.Decoder) (any, error) {
	object := map[string]any{}
	for {
		token, err := in.ReadToken()
		if err != nil || token.Kind() == '}' {
			return object, err
		}
		name := token.String()
		if object[name], err = parseValue(in); err != nil {
			return nil, err
		}
	}
}

func parseList(in *jsontext.Decoder) (any, error) {
	list := []any{}
	for in.PeekKind() != ']' {
		item, err := parseValue(in)
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	_, err := in.ReadToken()
	return list, err
}

func parseNumber(text string) (any, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, nil
	}
	return strconv.ParseFloat(text, 64)
}

// Equal is reflect.DeepEqual for values without cycles.
func Equal(a, b any) bool {
	switch a := a.(type) {
	case nil, string, int64, bool:
		return a == b
	case map[string]any:
		b, isObject := b.(map[string]any)
		return isObject && (a == nil) == (b == nil) && maps.EqualFunc(a, b, Equal)
	case []any:
		b, isList := b.([]any)
		return isList && (a == nil) == (b == nil) && slices.EqualFunc(a, b, Equal)
	}
	return reflect.DeepEqual(a, b)
}
