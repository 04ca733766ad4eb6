package cluster

import (
	"encoding/json"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
)

// FactsFormat is the current value of Facts.Format, in which unknown facts have a Reason.
const FactsFormat = 1

// UnmarshalJSON decodes facts, including those from older cases that have no Reason fields.
func (f *Facts) UnmarshalJSON(b []byte) error {
	type plain Facts
	if err := json.Unmarshal(b, (*plain)(f)); err != nil {
		return err
	}
	if f.Format == 0 {
		f.deriveReasons()
		f.AskedLast = true // older versions did not record this, and assumed it
		f.Format = FactsFormat
	}
	f.SetOrigins(f.unrecordedOrigins())
	return nil
}

// unrecordedOrigins returns the replayed snapshots of a case that records no origins.
func (f Facts) unrecordedOrigins() []StagedFile {
	if len(f.StagedFiles()) > 0 {
		return nil
	}
	return f.Config.ReplayedByName()
}

// ReplayedByName recognizes the replayed snapshots in a case's configuration by their file names. It is
// only for a case whose facts do not record the origins.
func (c Config) ReplayedByName() (files []StagedFile) {
	for _, p := range c.Snapshots {
		h, _ := c.Host(p.Host)
		at, err := time.Parse(replayedName, filepath.Base(p.Path))
		if err == nil && filepath.Dir(filepath.Dir(p.Path)) == h.FetchedPath() {
			source := VaultSource(NewestBackup).At(at.Format(time.RFC3339))
			files = append(files, StagedFile{p.Host, p.Path, SnapshotOrigin{Source: source.String(), At: at, Replayed: true}})
		}
	}
	return files
}

// deriveReasons fills in the structured fields that old facts lack, by parsing their text.
func (f *Facts) deriveReasons() {
	eachStruct(reflect.ValueOf(f).Elem(), func(v reflect.Value) {
		if !strings.HasPrefix(v.Type().Name(), "Known[") || v.FieldByName("OK").Bool() {
			return
		}
		if reason := v.FieldByName("Reason"); reason.IsZero() {
			reason.Set(reflect.ValueOf(reasonFromText(v.FieldByName("Why").String())))
		}
	})
	for i := range f.Hosts {
		h := &f.Hosts[i]
		h.ClientReason = reasonFromText(h.ClientProblem)
		for _, l := range h.Node.Logs {
			for j := range l.Signs.Value {
				s := &l.Signs.Value[j]
				s.Names = NamesInLogLine(s.Cause, s.Sample)
			}
		}
	}
}

// eachStruct calls visit for every struct that is reachable from v without following a pointer or a map.
func eachStruct(v reflect.Value, visit func(reflect.Value)) {
	switch v.Kind() {
	case reflect.Struct:
		if v.CanAddr() && v.CanInterface() {
			visit(v)
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				eachStruct(v.Field(i), visit)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			eachStruct(v.Index(i), visit)
		}
	}
}

// legacyCutOff is the text of CutOff in cases that have no Reason fields. It must not change.
const legacyCutOff = "the time of this look was over before it answered; give more with --budget"

// reasonFromText returns the Reason for an explanation in an old case. It matches the same substrings
// as the versions that wrote those cases.
func reasonFromText(why string) Reason {
	has := func(signs ...string) bool {
		return slices.ContainsFunc(signs, func(s string) bool { return strings.Contains(why, s) })
	}
	switch {
	case why == "":
		return ""
	case has(legacyCutOff):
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
