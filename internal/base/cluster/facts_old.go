package cluster

import (
	"encoding/json"
	"reflect"
	"strings"
)

// FactsFormat is Facts.Format of facts whose reasons are typed.
const FactsFormat = 1

// UnmarshalJSON reads facts, also those of cases that were written when a reason
// was a text alone.
func (f *Facts) UnmarshalJSON(b []byte) error {
	type plain Facts
	if err := json.Unmarshal(b, (*plain)(f)); err != nil {
		return err
	}
	if f.Format == 0 {
		f.typeReasons()
		f.AskedLast = true // nobody said so then, and it was believed
		f.Format = FactsFormat
	}
	return nil
}

// typeReasons reads the texts of old facts once, for all who decide by reasons.
func (f *Facts) typeReasons() {
	walk(reflect.ValueOf(f).Elem(), func(v reflect.Value) {
		if old, ok := v.Addr().Interface().(interface{ typeReason() }); ok {
			old.typeReason()
		}
	})
	for i := range f.Hosts {
		h := &f.Hosts[i]
		h.ClientReason = reasonIn(h.ClientProblem)
		for _, l := range h.Node.Logs {
			for j := range l.Signs.Value {
				s := &l.Signs.Value[j]
				s.Names = Named(s.Cause, s.Sample)
			}
		}
	}
}

func (k *Known[T]) typeReason() {
	if !k.OK && k.Reason == "" {
		k.Reason = reasonIn(k.Why)
	}
}

// walk visits every struct that can be reached from v without a pointer or a map.
func walk(v reflect.Value, visit func(reflect.Value)) {
	switch v.Kind() {
	case reflect.Struct:
		if v.CanAddr() && v.CanInterface() {
			visit(v)
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				walk(v.Field(i), visit)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			walk(v.Index(i), visit)
		}
	}
}

// reasonIn is the reason that a text of an old case stands for: the words by which
// Salvor decided then.
func reasonIn(why string) Reason {
	has := func(signs ...string) bool {
		for _, s := range signs {
			if strings.Contains(why, s) {
				return true
			}
		}
		return false
	}
	switch {
	case why == "":
		return ""
	case has(CutOff):
		return ReasonCutOff
	case has("user name is empty", "invalid auth", "status 401"):
		return ReasonLogin
	case has("tls: ", "x509: ", "certificate", "authentication", "broken pipe", "connection reset"):
		return ReasonRejected
	case has("permission denied", "run salvor as root"):
		return ReasonDenied
	case has("status 429: ") && has("Too many requests, please try again later"):
		return ReasonTooMany
	case has("refused"):
		return ReasonRefused
	case has("in time", "deadline exceeded", "timed out", "timeout"):
		return ReasonSilent
	}
	return ""
}
